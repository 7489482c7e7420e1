import { isIP, type Socket } from "node:net";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import { after } from "../timers/index.ts";
import { tls } from "./late-modules.ts";
import { verifyError } from "./node-internals.ts";
import { ALERT, prepareAlert } from "./tls-alert.ts";

/**
 * Runs the TLS handshake on a connection to a server, whose certificate must be valid for `host`.
 * Rejects with Node's error, or after the timeout or the signal. The connection is closed then.
 */
export function handshake(
  raw: Socket,
  options: ConnectionOptions,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<TLSSocket> {
  const { promise, resolve, reject } = Promise.withResolvers<TLSSocket>();
  const { host } = options;
  // A server with several certificates chooses one by this name.
  const name = host !== undefined && isIP(host) === 0 ? { servername: host } : {};
  const socket = connectWithAlerts(raw, { ...name, ...options });
  const fail = (error: Error): void => {
    socket.destroy();
    reject(error);
  };
  const timer = after(timeoutMs, () => fail(new Error("i/o timeout")));
  const abort = (): void => fail(signal?.reason);
  const closed = (): void => fail(new Error("EOF"));
  signal?.addEventListener("abort", abort);
  if (signal?.aborted === true) abort();
  socket.on("error", fail);
  socket.on("close", closed);
  socket.once("secureConnect", () => resolve(socket));
  return promise.finally(() => {
    timer.stop();
    signal?.removeEventListener("abort", abort);
    socket.off("close", closed);
    socket.off("error", fail);
  });
}

/** Sends an alert just before Node refuses the server's certificate and destroys the socket. */
function connectWithAlerts(raw: Socket, options: ConnectionOptions): TLSSocket {
  if (options.rejectUnauthorized === false) return tls().connect({ ...options, socket: raw });
  const { checkServerIdentity = tls().checkServerIdentity } = options;
  const socket = tls().connect({
    ...options,
    socket: raw,
    checkServerIdentity: (host, certificate) => {
      const problem = checkServerIdentity(host, certificate);
      if (problem !== undefined) sendAlert(ALERT.badCertificate);
      return problem;
    },
  });
  const sendAlert = prepareAlert(raw, socket, "client");
  return socket.prependOnceListener("secure", () => {
    if (verifyError(socket) !== undefined) sendAlert(ALERT.badCertificate);
  });
}
