import type { Agent, ClientRequest, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { after } from "../../../common/timers/index.ts";
import { keepAlive } from "../../../wire/sockets/index.ts";
import { type Identity, open, type OpenOptions, type Target, targetOf } from "../dial.ts";

export interface Call {
  /** The peer's URL. `path` replaces its path. */
  readonly url: string;
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly fields?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Reuses connections. Without an agent, the request opens a connection of its own. */
  readonly agent?: Agent | undefined;
  readonly identity?: Identity | undefined;
  readonly dialTimeoutMs: number;
  /** The limit for the whole request. */
  readonly timeoutMs: number;
  /** Whether the request may arrive twice. A reset does not show that it has not arrived. */
  readonly isIdempotent: boolean;
  /** Longest answer. A longer one is an error. */
  readonly bytesMax?: number;
  readonly signal?: AbortSignal | undefined;
}

export interface Reply {
  readonly status: number;
  readonly statusText: string;
  field(name: string): string | undefined;
  readonly body: Uint8Array;
}

const REPLY_BYTES_MAX = 64 * 1024 * 1024;

/** Options that `begin` passes to the agent, besides Node's. */
interface DialOptions extends OpenOptions {
  readonly target: Target;
}

/** Opens connections to peers. They are reused if `keepsThem`. */
export function newAgent({ keepsThem }: { readonly keepsThem: boolean }): Agent {
  const { Agent } = process.getBuiltinModule("node:http");
  return Object.assign(new Agent({ keepAlive: keepsThem }), {
    createConnection: ({ dialOptions }: { dialOptions: DialOptions }, created: Created): void => {
      open(dialOptions.target, dialOptions).then((socket) => created(null, socket), created);
    },
    keepSocketAlive(this: Agent, socket: Socket): void {
      const isKept = Agent.prototype.keepSocketAlive.call(this, socket);
      // Replaces the times that Node has set.
      keepAlive(socket);
      return isKept;
    },
  });
}

type Created = (error: Error | null, socket?: Socket) => void;

/**
 * Sends a request over HTTP/1.1. Rejects if there is no answer in time. If the peer resets a reused
 * connection, an idempotent request is repeated once on a new one.
 */
export async function call(options: Call): Promise<Reply> {
  try {
    return await attempt(options);
  } catch (error) {
    if (!(error instanceof StaleConnection)) throw error;
    return attempt({ ...options, agent: undefined });
  }
}

class StaleConnection extends Error {}

function attempt(options: Call): Promise<Reply> {
  const { promise, resolve, reject } = Promise.withResolvers<Reply>();
  let request: ClientRequest;
  try {
    request = begin(options);
  } catch (error) {
    return Promise.reject(error);
  }
  const timer = after(options.timeoutMs, () => request.destroy(new Error("i/o timeout")));
  timer.unref();
  request.on("error", (error) => {
    timer.stop();
    const isStale = request.reusedSocket && (error as NodeJS.ErrnoException).code === "ECONNRESET";
    reject(isStale && options.isIdempotent ? new StaleConnection() : error);
  });
  request.on("response", (response) => {
    readReply(response, options.bytesMax ?? REPLY_BYTES_MAX, (reply) => {
      timer.stop();
      if (reply instanceof Error) reject(reply);
      else resolve(reply);
    });
  });
  request.end(options.body);
  return promise;
}

/** Begins a request. The caller writes the body and handles errors. */
export function begin(options: Omit<Call, "timeoutMs" | "isIdempotent">): ClientRequest {
  const { request: openRequest } = process.getBuiltinModule("node:http");
  const target = targetOf(options.url);
  const { place } = target;
  const { identity, signal, dialTimeoutMs: timeoutMs } = options;
  const dialOptions: DialOptions = { target, identity, timeoutMs, signal };
  const request = {
    // The agent compares these to find connections to the same address.
    ...("path" in place ? { socketPath: place.path } : { host: place.host, port: place.port }),
    dialOptions,
    agent: options.agent ?? newAgent({ keepsThem: false }),
    method: options.method,
    path: options.path,
    headers: { Host: target.host, ...lengthField(options.body), ...options.fields },
    ...(signal === undefined ? {} : { signal }),
  };
  return openRequest(request);
}

function lengthField(body: Uint8Array | undefined): Record<string, string> {
  return body === undefined ? {} : { "Content-Length": String(body.length) };
}

/** Reads a whole response. */
export function readReply(
  response: IncomingMessage,
  bytesMax: number,
  done: (reply: Reply | Error) => void,
): void {
  const chunks: Buffer[] = [];
  let length = 0;
  response.on("data", (chunk: Buffer) => {
    length += chunk.length;
    chunks.push(chunk);
    if (length <= bytesMax) return;
    response.destroy();
    done(new Error(`response body exceeds ${bytesMax} bytes limit`));
  });
  response.on("error", done);
  response.on("end", () => {
    const { statusCode = 0, statusMessage = "", headers } = response;
    done({
      status: statusCode,
      statusText: statusMessage,
      field: (name) => headers[name]?.toString(),
      body: Buffer.concat(chunks),
    });
  });
}
