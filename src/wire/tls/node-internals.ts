/**
 * Internals of Node that a TLS server needs and that its typed interface lacks. With `tls.Server`,
 * `_releaseControl` would be unnecessary, but that class cannot take a prepared context. If a
 * release of Node removes one, the function that uses it throws.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";

interface Internals {
  /** Null when the socket is closed. */
  readonly _handle: { readonly fd: number; readStart(): void; readStop(): void } | null;
  _releaseControl(): void;
}

const internals = (socket: Socket): Internals => socket as unknown as Internals;

/** Makes the socket emit all errors. Without this call, Node drops those after the handshake. */
export function emitAllErrors(socket: TLSSocket): void {
  internals(socket)["_releaseControl"]();
}

/**
 * Decides whether the input of a connection reaches OpenSSL or stays in the kernel. `pause` cannot
 * do that: it holds back only data that OpenSSL has decrypted already.
 */
export function setReading(raw: Socket, { isReading }: { readonly isReading: boolean }): void {
  const handle = internals(raw)["_handle"];
  if (handle === null) return;
  if (isReading) handle.readStart();
  else handle.readStop();
}

/**
 * Writes a few bytes at once to a connection whose stream a TLS socket has taken over. Errors are
 * ignored.
 */
export function writeBelowTls(raw: Socket, bytes: Uint8Array): void {
  const handle = internals(raw)["_handle"];
  try {
    if (handle !== null) writeSync(handle.fd, bytes);
  } catch {
    // The other side has gone, or does not read.
  }
}
