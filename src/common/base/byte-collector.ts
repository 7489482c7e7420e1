import { allocBytes, EMPTY_BYTES } from "./bytes.ts";

/**
 * Joins bytes that come in pieces. Time and memory depend on the bytes only: a list of the pieces
 * would cost an object for each, and a client can make each byte a piece.
 */
export class ByteCollector {
  #bytes = EMPTY_BYTES;
  length = 0;

  /** Appends a copy of `piece`. */
  add(piece: Uint8Array): void {
    const length = this.length + piece.length;
    if (length > this.#bytes.length) {
      const larger = allocBytes(Math.max(length, 2 * this.#bytes.length));
      larger.set(this.#bytes.subarray(0, this.length));
      this.#bytes = larger;
    }
    this.#bytes.set(piece, this.length);
    this.length = length;
  }

  /** Returns all bytes, which the caller may keep, and begins anew. */
  take(): Uint8Array {
    const whole = this.#bytes.subarray(0, this.length);
    this.#bytes = EMPTY_BYTES;
    this.length = 0;
    return whole;
  }
}
