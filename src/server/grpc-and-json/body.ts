import { ByteCollector } from "../../common/base/index.ts";

/** Bytes of all long bodies of the process. A single body may have more, if its own limit says so. */
const HELD_BYTES_MAX = 128 * 1024 * 1024;
/** A body up to this length does not count, so that long uploads keep out no heartbeat. */
const SHORT_BODY_BYTES = 16 * 1024;

/** Why there is no body, if those of other requests have left no room for it. */
export const TOO_MANY_BODIES = "too many long request bodies are under way";

let heldBytes = 0;
/** Long bodies that no handler has taken yet. The first has been silent for the longest time. */
const arriving = new Set<Body>();

/** Collects a body, up to its own limit and the bound for all. The rest is read and dropped. */
export class Body {
  readonly #bytesMax: number;
  /** Undefined once the body is released. */
  #chunks: ByteCollector | undefined = new ByteCollector();
  #length = 0;
  /** Its part of `heldBytes`. */
  #held = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether it counts against the bound for all. */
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

  /** Counts what has arrived. Returns whether there is room for it. Stalled uploads give way. */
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
