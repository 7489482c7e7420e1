import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { after } from "../../common/timers/index.ts";
import { escapeHtml, redirection } from "../../wire/http1/index.ts";
import { LOG_END_PATH, REPORT_PATH } from "./calls.ts";
import * as own from "./endpoints.ts";
import { BATCH_PATH } from "./lease-batch.ts";
import { reasonOf } from "./local.ts";
import * as raft from "./raft-endpoints.ts";
import { refuse, respond } from "./http/replies.ts";
import { SUMMARY_PATH } from "./state-summary.ts";
import type { Transport } from "./transport.ts";

/** etcd's default for `--raft-read-timeout`. */
const READ_TIMEOUT_MS = 5000;
/** No limit for a whole request (etcd: `ReadTimeout`), because a snapshot may take long. */
const REQUEST_TIMEOUT_MS = 0;
/** Node's timers wait at most 24 days. */
const IDLE_MS_MAX = 24 * 3_600_000;
const DRAIN_MS = 500;
const HEAD_BYTES_MAX = 1024 * 1024;
const NO_PAGES = "this origin or host is not allowed: see --cors";

type Handler = (
  transport: Transport,
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
) => Promise<void> | void;

const PATHS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ["/raft", raft.pipeline],
  ["/raft/snapshot", raft.snapshot],
  ["/raft/probing", raft.probing],
  ["/members", own.members],
  ["/members/hashkv", own.hashKv],
  ["/leases", own.leases],
  ["/leases/internal", own.leases],
  [BATCH_PATH, own.leaseBatch],
  [LOG_END_PATH, own.logEnd],
  ["/downgrade/enabled", own.downgradeEnabled],
  ["/version", own.version],
]);

const FOLDERS: readonly (readonly [string, Handler])[] = [
  ["/raft/stream/", raft.stream],
  ["/members/promote/", own.promote],
  [SUMMARY_PATH, own.stateSummary],
];

export interface PeerServerOptions {
  /**
   * Founding members ask each other for the members of a running cluster. Once this resolves, the
   * server answers that it knows none, instead of waiting for the transport.
   */
  readonly bootstrapping?: Promise<void>;
  readonly readTimeoutMs?: number;
  /** A request that this function refuses gets 403, or 421 if it is from a member. */
  readonly admits?: (request: IncomingMessage) => boolean;
  /** Set with a members file. Gives the report of this process, or undefined while it starts. */
  readonly report?: (() => string | undefined) | undefined;
}

/**
 * Creates the HTTP server for peers. It does not listen: its connections come from a `Listener`.
 * Requests wait for `transport`, so the port can be open before the member exists. If `transport`
 * resolves with undefined, they get 503.
 */
export function createPeerServer(
  transport: Promise<Transport | undefined>,
  {
    bootstrapping = new Promise(() => {}),
    readTimeoutMs = READ_TIMEOUT_MS,
    admits = () => true,
    report,
  }: PeerServerOptions = {},
): Server {
  const { createServer } = process.getBuiltinModule("node:http");
  const options = { maxHeaderSize: HEAD_BYTES_MAX, noDelay: true };
  const server = createServer(options, (request, response) => {
    if (!admits(request)) return refuseForeign(request, response);
    if (request.url === REPORT_PATH && report !== undefined) return sendReport(response, report());
    const first = request.url === "/members" ? Promise.race([transport, bootstrapping]) : transport;
    void first.then((ready) => {
      // The sender has disconnected, and may have sent a newer request.
      if (request.socket.destroyed) return undefined;
      if (ready !== undefined) return serve(ready, request, response);
      return respond(response, 503, {}, "the member is not in a cluster yet\n");
    });
  });
  // The limit between two requests of a connection.
  server.keepAliveTimeout = Math.min(readTimeoutMs, IDLE_MS_MAX);
  server.requestTimeout = REQUEST_TIMEOUT_MS;
  return server;
}

/** A member takes 403 to mean that it was removed from the cluster, and stops. So it gets 421. */
function refuseForeign({ headers }: IncomingMessage, response: ServerResponse): void {
  refuse(response, "x-server-from" in headers ? 421 : 403, NO_PAGES, { Connection: "close" });
}

function sendReport(response: ServerResponse, report: string | undefined): void {
  if (report === undefined) refuse(response, 503, "the member is starting");
  else respond(response, 200, { "Content-Type": "application/json" }, report);
}

async function serve(
  transport: Transport,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  response.on("error", () => {});
  request.on("error", () => {});
  try {
    await route(transport, request, response);
  } catch (error) {
    // etcd's handler panics here, which closes the connection without an answer.
    const fields = { path: request.url, error: reasonOf(error) };
    transport.local.logger.warn("closed the connection of a peer's request", fields);
    request.socket.destroy();
  }
  if (!request.complete) drain(request);
}

/**
 * Discards the rest of a request that was answered before its end, so that the peer can finish
 * writing and read the answer. Closes the connection if the request has not ended after `DRAIN_MS`.
 */
function drain(request: IncomingMessage): void {
  request.removeAllListeners("data");
  request.resume();
  const end = (): void => {
    if (!request.complete) request.socket.destroy();
  };
  after(DRAIN_MS, end).unref();
}

function route(
  transport: Transport,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> | void {
  const target = request.url ?? "/";
  if (target === "*") {
    if (request.method === "OPTIONS") return respond(response, 200, {}, "");
    return respond(response, 400, { Connection: "close" }, "");
  }
  const [rawPath = "", query] = target.replace(/^https?:\/\/[^/?]*/i, "").split(/\?(.*)/s);
  const path = decoded(rawPath);
  if (path === undefined) {
    const fields = { "Content-Type": "text/plain; charset=utf-8", Connection: "close" };
    return respond(response, 400, fields, "400 Bad Request");
  }
  const folders = FOLDERS.map(([folder]) => folder);
  const elsewhere = redirection(path, folders);
  if (elsewhere !== undefined) return redirect(request, response, elsewhere, query);
  const handler =
    PATHS.get(path) ?? FOLDERS.find(([folder]) => path.startsWith(folder))?.[1] ?? notFound;
  return handler(transport, request, response, path);
}

const notFound: Handler = (_transport, _request, response) =>
  refuse(response, 404, "404 page not found");

function decoded(path: string): string | undefined {
  try {
    return decodeURIComponent(path);
  } catch {
    return undefined;
  }
}

function redirect(
  { method }: IncomingMessage,
  response: ServerResponse,
  path: string,
  query: string | undefined,
): void {
  const location = encodeURI(path) + (query === undefined ? "" : `?${query}`);
  const isRead = method === "GET" || method === "HEAD";
  const fields = {
    Location: location,
    ...(isRead ? { "Content-Type": "text/html; charset=utf-8" } : {}),
  };
  const body = `<a href="${escapeHtml(location)}">Temporary Redirect</a>.\n\n`;
  respond(response, 307, fields, method === "GET" ? body : method === "HEAD" ? undefined : "");
}
