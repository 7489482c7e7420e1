/** A client of kube-apiserver with the rights of an administrator. */
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Pki } from "../../lib/pki.ts";

/** The limit only turns a hang into a failure. */
const WAIT_MS_MAX = 10 * 60_000;
/** Longer than kube-apiserver's own timeout of a minute, so that its error arrives first. */
const ANSWER_MS_MAX = 70_000;
const RETRY_MS = 100;

const METADATA_ONLY = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

export interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly resourceVersion: string;
  readonly generation: number;
  readonly deletionTimestamp?: string;
}

interface Request {
  readonly method: "GET" | "POST" | "PATCH";
  readonly path: string;
  readonly body?: object;
  readonly accept?: string;
}

/**
 * Waits until `obstacle` returns undefined. Otherwise it returns what is still missing, which
 * becomes the error if the wait never ends.
 */
export async function waitOut(
  obstacle: () => Promise<string | undefined>,
  pauseMs: number = 500,
): Promise<void> {
  const end = performance.now() + WAIT_MS_MAX;
  for (let missing = await obstacle(); missing !== undefined; missing = await obstacle()) {
    if (performance.now() > end) throw new Error(`waited in vain: ${missing}`);
    await sleep(pauseMs);
  }
}

/** Repeats each request until it succeeds, as the controllers do. */
export class Api {
  readonly #port: number;
  readonly #agent: Agent;

  constructor(port: number, pki: Pki) {
    const [ca, cert, key] = ["ca.crt", "admin.crt", "admin.key"].map((file) => pki.read(file));
    this.#port = port;
    this.#agent = new Agent({ ca, cert, key, keepAlive: true });
  }

  /** Also waits for an object that does not exist yet. */
  get(path: string): Promise<string> {
    return this.#repeat({ method: "GET", path });
  }

  async list<Item>(path: string): Promise<Item[]> {
    return JSON.parse(await this.get(path)).items;
  }

  /** With the resource version 0, kube-apiserver answers from its watch cache, however old it is. */
  async listCached(path: string): Promise<Metadata[]> {
    const cached = `${path}?resourceVersion=0`;
    const list = await this.#repeat({ method: "GET", path: cached, accept: METADATA_ONLY });
    // In this format, an empty list has null for its items.
    const items: { metadata: Metadata }[] = JSON.parse(list).items ?? [];
    return items.map(({ metadata }) => metadata);
  }

  async create(path: string, body: object): Promise<void> {
    await this.#repeat({ method: "POST", path, body });
  }

  /** Sends a JSON merge patch. The object may have been deleted meanwhile. */
  async patch(path: string, body: object): Promise<void> {
    await this.#repeat({ method: "PATCH", path, body });
  }

  /** Sends one request, and ignores the answer. */
  async probe(path: string): Promise<void> {
    await this.#send({ method: "GET", path });
  }

  close(): void {
    this.#agent.destroy();
  }

  async #repeat(call: Request): Promise<string> {
    // An attempt that has failed may still have created the object.
    const harmless = { GET: undefined, POST: 409, PATCH: 404 }[call.method];
    let answer = "";
    await waitOut(async () => {
      const { status, body } = await this.#send(call);
      answer = body;
      if ((status >= 200 && status < 300) || status === harmless) return undefined;
      const failure = `${call.method} ${call.path}: ${status} ${body}`;
      if (status === 400 || status === 422) throw new Error(failure);
      return failure;
    }, RETRY_MS);
    return answer;
  }

  /** The status is 0 if no whole answer has arrived. */
  async #send({ method, path, body, accept }: Request): Promise<{ status: number; body: string }> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { "content-type": type, accept: accept ?? "*/*" };
    const target = { host: "127.0.0.1", port: this.#port, agent: this.#agent };
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request({ ...target, method, path, headers, signal }, resolve)
          .on("error", reject)
          .end(JSON.stringify(body));
      });
      return { status: response.statusCode!, body: await text(response) };
    } catch (error) {
      return { status: 0, body: String(error) };
    }
  }
}
