import { allocBytes, EMPTY_BYTES } from "./bytes.ts";

/** Shorter buffers are not worth keeping. */
const SPARE_BYTES_MIN = 16 * 1024;

/**
 * Large buffers for reuse. A new buffer costs far more than filling it: the system clears each of
 * its pages at the first touch, and V8 collects the whole heap after every few dozen MiB of them.
 * Giving a buffer back is optional, since the garbage collector frees a buffer that is not given
 * back.
 */
export class SpareMemory {
  /**
   * The limit for all spare buffers together. If a buffer that is given back does not fit, buffers
   * of other sizes are dropped first, and then that buffer itself.
   */
  bytesMax = 4 * 1024 * 1024;
  /** For tests: overwrites each buffer that is given back, so that a use after that is noticed. */
  spoils = false;
  /** The spare buffers by their length, which is a power of two. */
  readonly #spare = new Map<number, ArrayBufferLike[]>();
  readonly #taken = new WeakSet<ArrayBufferLike>();
  #bytes = 0;
  /** For each length, how many spare buffers were not taken since the last `dropUnused`. */
  readonly #unused = new Map<number, number>();

  /** Uninitialised memory that is not shared. The caller must fill all of it. */
  take(length: number): Uint8Array {
    const size = 2 ** Math.ceil(Math.log2(length));
    if (length < SPARE_BYTES_MIN || size > this.bytesMax) return allocBytes(length);
    const buffer = this.#pop(size) ?? allocBytes(size).buffer;
    this.#taken.add(buffer);
    return new Uint8Array(buffer, 0, length);
  }

  /**
   * Takes back the whole buffer of which `bytes` is a view. Nobody may use any part of it
   * afterwards. Ignores memory that is not from `take`.
   */
  give({ buffer }: Uint8Array): void {
    if (!this.#taken.delete(buffer)) return;
    const size = buffer.byteLength;
    if (this.spoils) new Uint8Array(buffer).fill(0xdb);
    if (!this.#makeSpace(size)) return;
    this.#bytes += size;
    if (this.#spare.get(size)?.push(buffer) === undefined) this.#spare.set(size, [buffer]);
  }

  /**
   * Drops buffers of other sizes until a buffer of `size` bytes fits, and returns whether it does.
   * Otherwise the buffers of an earlier workload would keep out those of the current one.
   */
  #makeSpace(size: number): boolean {
    const fits = (): boolean => this.#bytes + size <= this.bytesMax;
    if (fits()) return true;
    for (const [other, buffers] of this.#spare) {
      while (other !== size && !fits() && buffers.length > 0) this.#pop(other);
    }
    return fits();
  }

  #pop(size: number): ArrayBufferLike | undefined {
    const buffers = this.#spare.get(size);
    if (buffers === undefined || buffers.length === 0) return undefined;
    this.#bytes -= size;
    if (this.#unused.get(size) === buffers.length) this.#unused.set(size, buffers.length - 1);
    return buffers.pop();
  }

  /** Drops the buffers that have been spare all the time since the last call. Returns their bytes. */
  dropUnused(): number {
    const before = this.#bytes;
    for (const [size, buffers] of this.#spare) {
      this.#bytes -= size * buffers.splice(0, this.#unused.get(size) ?? 0).length;
      this.#unused.set(size, buffers.length);
    }
    return before - this.#bytes;
  }
}

/** The spare memory of the process. */
export const spareMemory = new SpareMemory();

/** Pieces of spare memory that are all given back at once. */
export class Loan {
  readonly #chunkBytes: number;
  #buffers: Uint8Array[] = [];
  #chunk: Uint8Array = EMPTY_BYTES;
  #used = 0;

  /** Pieces of up to a quarter of `chunkBytes` are packed together into chunks of that size. */
  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
  }

  /** Uninitialised memory, valid until `end`. */
  alloc(length: number): Uint8Array {
    if (length > this.#chunkBytes >>> 2) return this.#take(length);
    if (this.#used + length > this.#chunk.length) {
      this.#chunk = this.#take(this.#chunkBytes);
      this.#used = 0;
    }
    this.#used += length;
    return this.#chunk.subarray(this.#used - length, this.#used);
  }

  /** Gives all pieces back. The loan can then be used again. */
  end(): void {
    for (const buffer of this.#buffers) spareMemory.give(buffer);
    this.#buffers = [];
    this.#chunk = EMPTY_BYTES;
    this.#used = 0;
  }

  #take(length: number): Uint8Array {
    const buffer = spareMemory.take(length);
    this.#buffers.push(buffer);
    return buffer;
  }
}
