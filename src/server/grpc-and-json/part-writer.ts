import type { Exchange } from "./exchange.ts";

/** With more unsent output than this, a response makes no more parts. */
export const BUFFERED_BYTES_MAX = 1024 * 1024;
/** Time in one turn of the event loop for making parts. */
const TURN_MS = 1;

/** Parts of a response. Each is made when it is needed. An empty one only allows a pause. */
export type Parts = Iterator<string | Uint8Array, void>;

/**
 * Writes responses whose parts take time to make. It pauses between parts, and while the client
 * does not read. Several responses may wait in order.
 */
export class PartWriter {
  readonly #exchange: Exchange;
  readonly #waiting: Parts[] = [];
  readonly #onDrain: () => void;
  #isScheduled = false;
  #isGone = false;
  #onDone: (() => void) | undefined;

  /**
   * `onDrain` is called when no part waits here and the unsent output is below
   * `BUFFERED_BYTES_MAX`.
   */
  constructor(exchange: Exchange, onDrain: () => void = () => {}) {
    this.#exchange = exchange;
    this.#onDrain = onDrain;
    // A direct call would recurse: a small write is sent in the same turn, which drains the socket.
    exchange.onDrain = () => this.#runLater();
  }

  /** Whether the writer has capacity for more parts. */
  get hasCapacity(): boolean {
    return this.#waiting.length === 0 && this.#exchange.bufferedBytes < BUFFERED_BYTES_MAX;
  }

  get isIdle(): boolean {
    return this.#waiting.length === 0;
  }

  write(parts: Parts): void {
    if (this.#waiting.push(parts) === 1 && !this.#isScheduled) this.#run();
  }

  /** Calls `done` once everything is written. */
  finish(done: () => void): void {
    if (this.isIdle) done();
    else this.#onDone = done;
  }

  /** The client has disconnected: no more parts are made. */
  stop(): void {
    this.#isGone = true;
    for (const parts of this.#waiting.splice(0)) parts.return?.();
  }

  #run(): void {
    const began = performance.now();
    while (this.#waiting.length > 0) {
      if (this.#exchange.bufferedBytes >= BUFFERED_BYTES_MAX) return;
      const step = this.#waiting[0]!.next();
      if (step.done === true) this.#waiting.shift();
      else if (step.value.length > 0) this.#exchange.write(step.value);
      if (performance.now() - began >= TURN_MS && this.#waiting.length > 0) return this.#runLater();
    }
    if (this.#isGone) return;
    const done = this.#onDone;
    this.#onDone = undefined;
    if (done !== undefined) done();
    else if (this.#exchange.bufferedBytes < BUFFERED_BYTES_MAX) this.#onDrain();
  }

  #runLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (!this.#isGone) this.#run();
    });
  }
}
