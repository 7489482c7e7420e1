import type { Socket } from "node:net";

/** A connection that collects output for a socket. */
export interface OutputSource {
  readonly hasOutput: boolean;
  /** Set when the connection is over, and its socket is about to be ended. */
  readonly closeReason?: object | undefined;
  /** Takes all output. */
  takeOutput(): Uint8Array;
  /** The socket has sent all bytes that were taken, so their buffers can be reused. */
  reuseOutput(): void;
}

/**
 * Writes output to the socket until none is left, or the socket is closed or has to drain. Call it
 * again at the event `drain`. Returns the number of bytes written.
 *
 * Further output waits in the source, because a TLS socket copies all writes that it has queued
 * into a new buffer. Only the last output of a connection is written regardless.
 */
export function writeOutput(socket: Socket, source: OutputSource): number {
  let written = 0;
  reuseIfSent(socket, source);
  // A write to a TLS socket always completes later. Without this callback, an idle connection would
  // keep its buffers.
  const onSent = "encrypted" in socket ? () => reuseIfSent(socket, source) : undefined;
  while (source.hasOutput && socket.writable) {
    if (socket.writableNeedDrain && source.closeReason === undefined) break;
    const bytes = source.takeOutput();
    socket.write(bytes, onSent);
    written += bytes.length;
    reuseIfSent(socket, source);
  }
  return written;
}

/** When the kernel has all bytes, nothing uses the buffers any more. */
function reuseIfSent(socket: Socket, source: OutputSource): void {
  if (socket.writableLength === 0) source.reuseOutput();
}
