import type { CallObserver, ServerCall } from "../../../wire/grpc/index.ts";
import type { MemoryPort } from "../context.ts";

/** The estimated memory of a stream. */
export const STREAM_BYTES = 8 * 1024;

/** Counts the streams of all methods. An idle one holds memory, and makes no request to refuse. */
export class OpenStreams implements CallObserver {
  readonly #memory: MemoryPort;
  #count = 0;

  constructor(memory: MemoryPort) {
    this.#memory = memory;
  }

  /** Whether a new stream may begin. If so, it counts until it ends. */
  admit(call: ServerCall): boolean {
    if (!this.#memory.admitsMore(this.#count * STREAM_BYTES)) return false;
    this.#count++;
    call.hooks.observe(this);
    return true;
  }

  serving(): void {}

  sent(): void {}

  ended(): void {
    this.#count--;
  }
}
