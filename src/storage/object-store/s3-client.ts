/**
 * Requests to S3: signed by aws4fetch, sent by Node's client, and retried. Node's `fetch` is not
 * used, because it accepts no CA bundle. Redirections are not followed, so requests go only to the
 * endpoint.
 */
import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { AwsV4Signer } from "aws4fetch";
import {
  bytesToText,
  EMPTY_BYTES,
  networkErrorText,
  quoteText,
  readableText,
  backoffMs,
} from "../../common/base/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import { ByteStream, type Chunks } from "./byte-stream.ts";
import { type Body, bodyOf, piecesOf } from "./s3-body.ts";
import { problemOf } from "./s3-problem.ts";
import { type Route, routeTo } from "./s3-route.ts";
import type { S3Settings } from "./s3-settings.ts";
import { StoreError } from "./store.ts";
import { elementsOf, plainXml, rootOf, textOf } from "./xml.ts";

export interface RetryPolicy {
  readonly tries: number;
  /** The longest pause before the second try. It doubles with each further one. */
  readonly pauseMs: number;
  /** A request fails when no byte has moved for this time. */
  readonly silenceMs: number;
}

export const RETRY_POLICY: RetryPolicy = { tries: 6, pauseMs: 200, silenceMs: 30_000 };

export interface S3Request {
  /** What a failure's message begins with: `cannot write s3://bucket/name`. */
  readonly what: string;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object's key. Without a key, the request is about the bucket. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
  /** If this is not set, the answer may be empty. */
  readonly needsXml?: true;
  /** What the plain XML of the answer must match, where another answer would be misread. */
  readonly shape?: RegExp;
  readonly signal: AbortSignal | undefined;
  /** The request is not repeated. */
  readonly isOnce?: true;
}

export type Subject = Omit<S3Request, "method">;

export interface S3Answer {
  readonly xml: string;
  readonly headers: IncomingMessage["headers"];
}

export interface S3Response {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  /** The caller must start reading the body, but may stop before its end. */
  readonly body: Chunks;
}

/** An error response from the server. */
export class S3Error extends StoreError {
  /** This was a retry, so the server may have refused it because an earlier try had succeeded. */
  isAfterRetry = false;

  constructor({ what, method }: S3Request, { status, headers }: S3Response, xml: string) {
    const code = textOf(xml, "Code") || String(status);
    const message = textOf(xml, "Message").slice(0, 300) || "no explanation";
    const problem = problemOf({ method, status, code, message });
    const region = status === 301 || status === 400 ? headers["x-amz-bucket-region"] : undefined;
    const cause = [
      problem === "full" ? "the destination is full: " : "",
      `S3 answered ${status}${code === String(status) ? "" : ` ${code.slice(0, 80)}`}: ${message}`,
      region === undefined ? "" : ` (the bucket is in the region ${region})`,
    ];
    super(problem, `${what}: ${readableText(cause.join(""))}`, code);
  }
}

/**
 * The most bytes that are read of an XML answer. A list of 1,000 objects with the longest names has
 * only 1.5 MB.
 */
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;

const S3_ROOT = /Result|Response|Output|List|Upload|Delete/;
const S3_ELEMENT = /<(Bucket|Key|KeyCount|Prefix|IsTruncated|UploadId|ETag)>/;

export class S3Client {
  readonly #settings: S3Settings;
  readonly #retryPolicy: RetryPolicy;
  readonly #route: Route;
  /** aws4fetch keeps a signing key for each day and secret here. */
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(settings: S3Settings, retryPolicy: RetryPolicy) {
    this.#settings = settings;
    this.#retryPolicy = retryPolicy;
    this.#route = routeTo(settings, retryPolicy.silenceMs);
  }

  /** Sends a request that has a short answer, and retries it after transient failures. */
  async call(request: S3Request): Promise<S3Answer> {
    for (let tries = 1; ; tries++) {
      try {
        const response = await this.send(request);
        const text = await readText(response);
        const xml = plainXml(text);
        const error = errorWithin(request, response, xml);
        if (error !== undefined) throw error;
        if (xml === "" ? request.needsXml : !isFromS3(xml)) throw notFromS3(request.what, text);
        if (request.shape?.test(xml) === false) throw notFromS3(request.what, text);
        return { xml, headers: response.headers };
      } catch (error) {
        if (error instanceof S3Error) error.isAfterRetry = tries > 1;
        if (request.isOnce) throw error;
        await this.pauseOrThrow(error, tries, request.signal);
      }
    }
  }

  /**
   * Waits before another try. Throws `error` instead if it is not transient or the tries are used
   * up, and the signal's reason if the signal is aborted.
   */
  async pauseOrThrow(error: unknown, tries: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const mayPass = error instanceof StoreError && error.problem === "unavailable";
    if (!mayPass || tries >= this.#retryPolicy.tries) throw error;
    const pauseMs = backoffMs({ firstMs: this.#retryPolicy.pauseMs }, tries - 1);
    await sleep(pauseMs * (0.5 + Math.random() / 2), signal);
  }

  /**
   * Sends the request once. Resolves when the headers of a successful response have arrived.
   * Rejects with an `S3Error` for any status other than 2xx.
   */
  async send(request: S3Request): Promise<S3Response> {
    const { url, headers } = await this.#sign(request);
    const response = await this.#exchange(url, headers, request);
    if (response.status >= 200 && response.status < 300) return response;
    throw new S3Error(request, response, await readText(response).then(plainXml, () => ""));
  }

  async #sign({ method, key, query = {}, headers, body }: S3Request) {
    const { bucketUrl, region, credentials } = this.#settings;
    const path = key === undefined ? "" : `/${key.split("/").map(escape).join("/")}`;
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${escape(value)}`);
    const url = `${bucketUrl}${path}${pairs.length > 0 ? "?" : ""}${pairs.join("&")}`;
    // With the hash in the signature, the server refuses a body that was damaged on its way.
    const { bytes, sha256 } = body ?? (await bodyOf(EMPTY_BYTES));
    if (this.#signingKeys.size > 8) this.#signingKeys.clear();
    const signed = await new AwsV4Signer({
      ...(await credentials()),
      method,
      url,
      headers: { ...headers, "x-amz-content-sha256": sha256.toString("hex") },
      service: "s3",
      region,
      cache: this.#signingKeys,
    }).sign();
    if (method === "PUT" || method === "POST")
      signed.headers.set("content-length", `${bytes.length}`);
    return { url: signed.url, headers: Object.fromEntries(signed.headers) };
  }

  #exchange(url: URL, headers: Record<string, string>, request: S3Request): Promise<S3Response> {
    const { what, method, body, signal } = request;
    const { proxy } = this.#settings;
    const { silenceMs } = this.#retryPolicy;
    signal?.throwIfAborted();
    const outgoing = this.#route(url, { method, headers, signal });
    // A request that waits for a proxy's tunnel emits no error when it is destroyed or aborted, so
    // this promise is rejected directly.
    const head = Promise.withResolvers<S3Response>();
    let timer: Timer | undefined;
    let isAnswered = false;
    const watch = (stream: { destroy(error: Error): unknown }): void => {
      timer?.stop();
      timer = after(silenceMs, () => {
        const error = new Error(`no answer for ${silenceMs} ms`);
        stream.destroy(error);
        fail(error);
      });
    };
    const failure = (error: unknown): StoreError => {
      const way =
        proxy === undefined ? url.origin : `${url.origin} through the proxy ${proxy.host}`;
      return connectionError(`${what}: ${way}`, error as Error);
    };
    function* sent(): Iterable<Uint8Array> {
      for (const piece of piecesOf(body?.bytes ?? EMPTY_BYTES)) {
        yield piece;
        if (!isAnswered && !outgoing.destroyed) watch(outgoing);
      }
    }
    async function* received(incoming: IncomingMessage): Chunks {
      try {
        watch(incoming);
        for await (const chunk of incoming) {
          // Time spent in the consumer does not count towards the server's silence timeout.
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
    const fail = (error: Error): void => {
      if (!isAnswered) timer?.stop();
      head.reject(failure(error));
    };
    const abort = (): void => fail(new Error("aborted"));
    outgoing.on("error", fail);
    outgoing.on("response", (incoming) => {
      isAnswered = true;
      timer?.stop();
      const status = incoming.statusCode ?? 0;
      head.resolve({ status, headers: incoming.headers, body: received(incoming) });
    });
    signal?.addEventListener("abort", abort);
    watch(outgoing);
    Readable.from(sent(), { highWaterMark: 1 }).pipe(outgoing);
    return head.promise.finally(() => signal?.removeEventListener("abort", abort));
  }
}

/**
 * The error in a response with a status of success. S3 may begin a slow answer to a POST with 200,
 * and then fail. A batch of deletions has an error for each key, and only a transient one counts.
 */
function errorWithin(request: S3Request, response: S3Response, xml: string): S3Error | undefined {
  if (!xml.includes("<Error>")) return undefined;
  const isBatch = request.query?.["delete"] !== undefined && rootOf(xml) !== "Error";
  if (!isBatch) return new S3Error(request, response, xml);
  return elementsOf(xml, "Error")
    .map((one) => new S3Error(request, response, one))
    .find(({ problem }) => problem === "unavailable");
}

function connectionError(what: string, error: Error & { code?: string }): StoreError {
  const isUntrusted = /CERT|SIGNATURE|^EPROTO$/.test(error.code ?? "");
  const message = `${what}: ${readableText(networkErrorText(error).trim())}`;
  return new StoreError(isUntrusted ? "refused" : "unavailable", message);
}

/**
 * Whether a response is a complete answer from S3. A proxy's web page must not be taken for a
 * successful upload, nor a truncated listing for a complete one. Amazon's SDKs ignore the name of
 * the root element, so servers differ in it, and any sign of S3 is enough.
 */
function isFromS3(xml: string): boolean {
  const root = rootOf(xml);
  return root !== undefined && (S3_ROOT.test(root) || S3_ELEMENT.test(xml));
}

export function notFromS3(what: string, text: string): StoreError {
  const beginning = quoteText(text.trim().slice(0, 100));
  return new StoreError("unavailable", `${what}: the answer is not S3's: it begins ${beginning}`);
}

async function readText({ body }: S3Response): Promise<string> {
  const stream = new ByteStream(body);
  return bytesToText(await stream.take(ANSWER_BYTES_MAX).finally(() => stream.close()));
}

/** Percent-encodes as S3 signatures require: everything except RFC 3986's unreserved characters. */
function escape(text: string): string {
  const hex = (character: string): string => character.charCodeAt(0).toString(16).toUpperCase();
  return encodeURIComponent(text.toWellFormed()).replace(/[!'()*]/g, (one) => `%${hex(one)}`);
}
