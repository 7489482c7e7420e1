import type { Socket } from "node:net";

/** A connection that collects output for a socket. */
export interface OutputSource {
  readonly hasOutput: boolean;
  /** Takes all output. */
  takeOutput(): Uint8Array;
  /** The socket has sent all bytes that were taken, so their buffers can be reused. */
  reuseOutput(): void;
}

/** A socket gets no more output while this much waits in it. Its event `drain` asks for more. */
const SOCKET_BYTES_MAX = 1024 * 1024;

/**
 * Writes output to the socket until none is left, or the socket is closed or holds
 * `SOCKET_BYTES_MAX`. Returns the number of bytes written.
 */
export function writeOutput(socket: Socket, source: OutputSource): number {
  let written = 0;
  reuseIfSent(socket, source);
  // A write to a TLS socket always completes later. Without this callback, an idle connection would
  // keep its buffers.
  const onSent = "encrypted" in socket ? () => reuseIfSent(socket, source) : undefined;
  while (source.hasOutput && socket.writableLength < SOCKET_BYTES_MAX && socket.writable) {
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
