import type { Socket } from "node:net";

/** The TCP connection below each TLS connection. */
const carriers = new WeakMap<Socket, Socket>();

/** Records the TCP connection below a TLS socket, so that `resetConnection` can reset it. */
export function carriedBy(socket: Socket, carrier: Socket): void {
  carriers.set(socket, carrier);
}

/**
 * Closes a connection with a TCP RST. The other end learns of it at once, even if earlier bytes
 * have not arrived; a FIN would wait for them. Connections that are not TCP are just closed.
 */
export function resetConnection(socket: Socket): void {
  const carrier = carriers.get(socket) ?? socket;
  const isTcp = carrier.remoteAddress !== undefined && !carrier.destroyed;
  if (isTcp) carrier.resetAndDestroy();
  socket.destroy();
}
