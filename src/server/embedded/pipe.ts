import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { setReading } from "../../wire/tls/index.ts";
import { Gate } from "./gate.ts";

/** One end of a connection in memory. As with a socket, bytes arrive in a later turn. */
class PipeEnd extends Duplex {
  other!: PipeEnd;
  /** Holds the input back. The other end waits with its next write meanwhile. */
  readonly gate = new Gate();
  /**
   * The callback of the other end's pending write. It is kept here while this end's read buffer is
   * full, and `_read` calls it.
   */
  #onCapacity: (() => void) | undefined;

  setKeepAlive(): this {
    return this;
  }

  override _read(): void {
    const onCapacity = this.#onCapacity;
    this.#onCapacity = undefined;
    onCapacity?.();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    // This makes a copy, because the writer reuses its buffers.
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    const deliver = (): void => {
      if (this.other.push(bytes)) done();
      else this.other.#onCapacity = done;
    };
    setImmediate(() => this.other.gate.pass(deliver));
  }

  override _final(done: () => void): void {
    this.other.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.other.destroyed) setImmediate(() => this.other.destroy());
    done(error);
  }
}

/**
 * Stops or restarts the bytes of a pipe or a TCP socket, in both directions. `socket.pause` is not
 * enough: the server undoes it, and TLS goes on reading.
 */
export function setFrozen(socket: Socket, { isFrozen }: { readonly isFrozen: boolean }): void {
  if (socket.destroyed) return;
  if (isFrozen) socket.cork();
  else socket.uncork();
  if (!(socket instanceof PipeEnd)) setReading(socket, { isReading: !isFrozen });
  else if (isFrozen) socket.gate.close();
  else socket.gate.open();
}

/** Two connected streams, with as much of `Socket` as quord's client and server use. */
export function socketPair(): [Socket, Socket] {
  const [a, b] = [new PipeEnd(), new PipeEnd()];
  a.other = b;
  b.other = a;
  return [a, b] as unknown as [Socket, Socket];
}
