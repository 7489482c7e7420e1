/**
 * Requests to S3: signed by aws4fetch, sent by Node's client, and repeated. Node's `fetch` would
 * take no CA bundle. Redirections are not followed, so requests go only to the endpoint.
 */
import { createHash } from "node:crypto";
import type { Agent, IncomingMessage } from "node:http";
import type { LookupFunction } from "node:net";
import { Readable } from "node:stream";
import { AwsV4Signer } from "aws4fetch";
import {
  bytesToText,
  EMPTY_BYTES,
  networkErrorText,
  readableText,
} from "../../common/base/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import { systemLookUp } from "../../wire/sockets/index.ts";
import { ByteStream, type Chunks } from "./byte-stream.ts";
import type { S3Settings } from "./s3-settings.ts";
import { StoreError, type StoreProblem } from "./store.ts";
import { textOf } from "./xml.ts";

export interface Patience {
  readonly tries: number;
  /** The longest pause before the second try. It doubles with each further one. */
  readonly pauseMs: number;
  /** A request fails when no byte has moved for this time. */
  readonly silenceMs: number;
}

export const PATIENCE: Patience = { tries: 6, pauseMs: 200, silenceMs: 30_000 };

export interface S3Request {
  /** What a failure's message begins with: `cannot write s3://bucket/name`. */
  readonly what: string;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** Without it, the request is about the bucket. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal | undefined;
  /** The request is not repeated. */
  readonly isOnce?: true;
}

export interface S3Response {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  /** Must be read, to its end or not. */
  readonly body: Chunks;
}

/** An answer of the server that is no success. */
export class S3Error extends StoreError {
  /** S3's name of the error, or else the status. */
  readonly code: string;

  constructor(what: string, { status, headers }: S3Response, xml: string) {
    const code = textOf(xml, "Code") || String(status);
    const message = textOf(xml, "Message").slice(0, 300) || "no explanation";
    const problem = problemOf(status, code, message);
    const region = status === 301 || status === 400 ? headers["x-amz-bucket-region"] : undefined;
    const cause = [
      problem === "full" ? "the destination is full: " : "",
      `S3 answered ${status}${code === String(status) ? "" : ` ${code.slice(0, 80)}`}: ${message}`,
      region === undefined ? "" : ` (the bucket is in the region ${region})`,
    ];
    super(problem, `${what}: ${readableText(cause.join(""))}`);
    this.code = code;
  }
}

function problemOf(status: number, code: string, message: string): StoreProblem {
  if (status === 507 || /quota|StorageFull|storage cap/i.test(code + message)) return "full";
  if (code === "NoSuchKey") return "missing";
  if (/^(RequestTimeout|InternalError|SlowDown|BadDigest)$/.test(code)) return "unavailable";
  const mayPass = status === 408 || status === 429 || (status >= 500 && status !== 501);
  return mayPass ? "unavailable" : "refused";
}

/** A list of 1,000 objects with the longest names has 1.5 MB. */
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;

/** A body leaves in pieces, so that a slow line is not taken for a silent one. */
const WRITE_BYTES = 128 * 1024;

export class S3Client {
  readonly #settings: S3Settings;
  readonly #patience: Patience;
  readonly #http;
  readonly #agent: Agent;
  /** aws4fetch keeps a signing key for each day and secret here. */
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(settings: S3Settings, patience: Patience) {
    this.#settings = settings;
    this.#patience = patience;
    // Node cannot put these modules into the start-up snapshot of the tools.
    this.#http = settings.bucketUrl.startsWith("https:")
      ? process.getBuiltinModule("node:https")
      : process.getBuiltinModule("node:http");
    this.#agent = new this.#http.Agent({ keepAlive: true, ca: settings.authorities, lookup });
  }

  /** A request with a short answer, repeated while it fails for a cause that may pass. */
  async call(request: S3Request): Promise<{ xml: string; etag: string }> {
    for (let tries = 1; ; tries++) {
      try {
        const response = await this.send(request);
        const xml = await readText(response);
        // S3 may begin a slow answer to a POST with 200, and then fail.
        if (xml.includes("<Error>") && !xml.includes("<DeleteResult")) {
          throw new S3Error(request.what, response, xml);
        }
        return { xml, etag: response.headers.etag ?? "" };
      } catch (error) {
        if (request.isOnce) throw error;
        await this.pauseOrThrow(error, tries, request.signal);
      }
    }
  }

  /** Waits before another try, or throws the error of this one. */
  async pauseOrThrow(error: unknown, tries: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const mayPass = error instanceof StoreError && error.problem === "unavailable";
    if (!mayPass || tries >= this.#patience.tries) throw error;
    await sleep(this.#patience.pauseMs * 2 ** (tries - 1) * (0.5 + Math.random() / 2), signal);
  }

  /** One try. Resolves at the head of a successful answer. */
  async send(request: S3Request): Promise<S3Response> {
    const { url, headers } = await this.#sign(request);
    const response = await this.#exchange(url, headers, request);
    if (response.status >= 200 && response.status < 300) return response;
    throw new S3Error(request.what, response, await readText(response).catch(() => ""));
  }

  async #sign({ method, key, query = {}, headers, body = EMPTY_BYTES }: S3Request) {
    const { bucketUrl, region, credentials } = this.#settings;
    const path = key === undefined ? "" : `/${key.split("/").map(escape).join("/")}`;
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${escape(value)}`);
    const url = `${bucketUrl}${path}${pairs.length > 0 ? "?" : ""}${pairs.join("&")}`;
    // With the hash in the signature, the server refuses a body that was damaged on its way.
    const hash = createHash("sha256").update(body);
    if (this.#signingKeys.size > 8) this.#signingKeys.clear();
    const signed = await new AwsV4Signer({
      ...(await credentials()),
      method,
      url,
      headers: { ...headers, "x-amz-content-sha256": hash.digest("hex") },
      service: "s3",
      region,
      cache: this.#signingKeys,
    }).sign();
    if (method === "PUT" || method === "POST")
      signed.headers.set("content-length", `${body.length}`);
    return { url: signed.url, headers: Object.fromEntries(signed.headers) };
  }

  #exchange(url: URL, headers: Record<string, string>, request: S3Request): Promise<S3Response> {
    const { what, method, body = EMPTY_BYTES, signal } = request;
    const { silenceMs } = this.#patience;
    signal?.throwIfAborted();
    const outgoing = this.#http.request(url, { method, headers, agent: this.#agent, signal });
    let timer: Timer | undefined;
    let isAnswered = false;
    const watch = (stream: { destroy(error: Error): unknown }): void => {
      timer?.stop();
      timer = after(silenceMs, () => stream.destroy(new Error(`no answer for ${silenceMs} ms`)));
    };
    const failure = (error: unknown): StoreError => {
      const isUntrusted = /CERT|SIGNATURE|^EPROTO$/.test((error as { code?: string }).code ?? "");
      const cause = `${url.origin}: ${readableText(networkErrorText(error as Error).trim())}`;
      return new StoreError(isUntrusted ? "refused" : "unavailable", `${what}: ${cause}`);
    };
    function* sent(): Iterable<Uint8Array> {
      for (let at = 0; at < body.length; at += WRITE_BYTES) {
        yield body.subarray(at, at + WRITE_BYTES);
        if (!isAnswered && !outgoing.destroyed) watch(outgoing);
      }
    }
    async function* received(incoming: IncomingMessage): Chunks {
      try {
        watch(incoming);
        for await (const chunk of incoming) {
          // The time that the reader takes is not the server's silence.
          timer?.stop();
          yield chunk;
          watch(incoming);
        }
      } catch (error) {
        throw failure(error);
      } finally {
        timer?.stop();
        // A server that refuses early may never read the rest of the request.
        if (!outgoing.writableFinished) outgoing.destroy();
      }
    }
    return new Promise((resolve, reject) => {
      outgoing.on("error", (error) => {
        if (!isAnswered) timer?.stop();
        reject(failure(error));
      });
      outgoing.on("response", (incoming) => {
        isAnswered = true;
        timer?.stop();
        const status = incoming.statusCode ?? 0;
        resolve({ status, headers: incoming.headers, body: received(incoming) });
      });
      watch(outgoing);
      Readable.from(sent(), { highWaterMark: 1 }).pipe(outgoing);
    });
  }
}

/** `systemLookUp` in the form that Node's sockets call. */
const lookup: LookupFunction = (host, { all }, done) => {
  systemLookUp(host).then(
    (found) => (all ? done(null, [...found]) : done(null, found[0]!.address, found[0]!.family)),
    (error: Error) => done(error, []),
  );
};

async function readText({ body }: S3Response): Promise<string> {
  const stream = new ByteStream(body);
  return bytesToText(await stream.take(ANSWER_BYTES_MAX).finally(() => stream.close()));
}

/** Percent-encoding as signatures have it: all but RFC 3986's unreserved characters. */
function escape(text: string): string {
  const hex = (character: string): string => character.charCodeAt(0).toString(16).toUpperCase();
  return encodeURIComponent(text.toWellFormed()).replace(/[!'()*]/g, (one) => `%${hex(one)}`);
}
