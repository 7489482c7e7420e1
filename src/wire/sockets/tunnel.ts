import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { after } from "../../common/timers/index.ts";
import { dial } from "./dial.ts";
import { type Proxy, proxyHeaders } from "./proxy.ts";

/** The port of a proxy whose URL has none, as in grpc-go. */
const PORT_DEFAULT = 443;

export interface TunnelOptions {
  /** `host:port` of the server. */
  readonly target: string;
  readonly userAgent: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Wraps the connection to a proxy that speaks TLS itself. */
  readonly secure?: ((socket: Socket) => Socket) | undefined;
}

/**
 * Connects to a server through an HTTP proxy, by a CONNECT request. Rejects with Node's error if
 * the proxy cannot be reached, and with grpc-go's text if the proxy refuses.
 */
export async function dialThrough(
  proxy: Proxy,
  { target, userAgent, timeoutMs, signal, secure }: TunnelOptions,
): Promise<Socket> {
  const until = performance.now() + timeoutMs;
  const { host, port = PORT_DEFAULT } = proxy;
  const raw = await dial({ host, port }, { timeoutMs, signal });
  const socket = secure?.(raw) ?? raw;
  const { request: begin } = process.getBuiltinModule("node:http");
  const request = begin({
    method: "CONNECT",
    path: target,
    headers: { Host: target, "User-Agent": userAgent, ...proxyHeaders(proxy) },
    createConnection: () => socket,
    ...(signal && { signal }),
  });
  request.removeHeader("Connection");
  const timer = after(until - performance.now(), () => request.destroy(new Error("i/o timeout")));
  const connected = Promise.withResolvers<void>();
  request.on("error", connected.reject);
  request.on("connect", ({ statusCode, statusMessage }: IncomingMessage, _socket, head: Buffer) => {
    if (head.length > 0) socket.unshift(head);
    if (statusCode === 200) return connected.resolve();
    socket.destroy();
    const status = `${statusCode} ${statusMessage}`;
    connected.reject(new Error(`failed to do connect handshake, status code: ${status}`));
  });
  request.end();
  await connected.promise.finally(() => timer.stop());
  return socket;
}
