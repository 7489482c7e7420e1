import { ByteCollector } from "../../common/base/index.ts";

/**
 * Memory for all long request bodies of the process together. A single body may take more, if its
 * own limit is higher.
 */
const HELD_BYTES_MAX = 128 * 1024 * 1024;
/**
 * A body up to this length does not count towards `HELD_BYTES_MAX`, so that long uploads cannot
 * lock out heartbeats.
 */
const SHORT_BODY_BYTES = 16 * 1024;

/** The reason for a missing body, if the bodies of other requests have left no space for it. */
export const TOO_MANY_BODIES = "too many long request bodies are under way";

let heldBytes = 0;
/**
 * The long bodies that no handler has taken yet, in the order of their last chunk, oldest first.
 */
const arriving = new Set<Body>();

/**
 * Collects a request body. If the body exceeds its own limit or finds no space under
 * `HELD_BYTES_MAX`, all of it is dropped, also the bytes that still arrive, and `whole` says why.
 */
export class Body {
  readonly #bytesMax: number;
  /** Undefined once the body is released. */
  #chunks: ByteCollector | undefined = new ByteCollector();
  #length = 0;
  /** This body's share of `heldBytes`. */
  #held = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether this body counts towards `HELD_BYTES_MAX`. */
  get isLong(): boolean {
    return this.#length > SHORT_BODY_BYTES;
  }

  add(chunk: Uint8Array): void {
    this.#length += chunk.length;
    if (this.#chunks === undefined) return;
    if (this.#length <= this.#bytesMax && this.#hold()) this.#chunks.add(chunk);
    else this.release();
  }

  /** The body, or a text that says why there is none. */
  whole(tooLong = `http: request body too large (limit ${this.#bytesMax})`): Uint8Array | string {
    arriving.delete(this);
    if (this.#length > this.#bytesMax) return tooLong;
    return this.#chunks?.take() ?? TOO_MANY_BODIES;
  }

  /** Call when the request is answered or gone, or its handler holds the bytes no longer. */
  release(): void {
    arriving.delete(this);
    heldBytes -= this.#held;
    this.#held = 0;
    this.#chunks = undefined;
  }

  /**
   * Counts the bytes that have arrived, and returns whether they fit. To make space, it drops the
   * uploads that have been silent longest.
   */
  #hold(): boolean {
    if (!this.isLong) return true;
    heldBytes += this.#length - this.#held;
    this.#held = this.#length;
    arriving.delete(this);
    const hasCapacity = (): boolean => heldBytes <= Math.max(HELD_BYTES_MAX, this.#bytesMax);
    for (const other of arriving) {
      if (hasCapacity()) break;
      other.release();
    }
    arriving.add(this);
    return hasCapacity();
  }
}
