const GRANULE_SHIFT = 3;
const CHUNK_SHIFT = 17;
const CHUNK_GRANULES = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_GRANULES - 1;

const NEWEST = 0;
const OLDEST = 1;
const LENGTH = 2;
const HEADER_BYTES = 12;

/**
 * Packing pays off if there are at least this many chunks and at most this share of them is in use.
 */
const PACKED_CHUNKS_MIN = 4;
const PACKED_SHARE_MAX = 1 / 3;

/** The key is not in the index. */
export const NO_SLOT = -1;

/**
 * Stores the keys. Each key has a slot, a number that stands for the key in the rest of the index.
 * Slots lie in chunks of one mebibyte and are numbered by their position, in granules of 8 bytes:
 *
 *   0   i32  newest row of the key; in a free slot, the next free slot of the same size
 *   4   i32  oldest row of the key
 *   8   i32  length of the key
 *   12  ...  the key
 *
 * Header and key lie together, so that a comparison reads main memory once. A free slot is reused
 * for a key that needs the same number of granules.
 */
export class KeyTable {
  readonly #bytes: Uint8Array[] = [];
  readonly #words: Int32Array[] = [];
  /** Numbers of the chunks from which slots are allocated, and of those that were given back. */
  #current = new Set<number>();
  readonly #released: number[] = [];
  /** Granules of the current chunks, and how many of them are in use. */
  #granules = 0;
  #used = 0;
  /** The first free slot for each size in granules. */
  readonly #free = new Map<number, number>();
  /** The unused part of the newest chunk, in granules. */
  #next = 0;
  #left = 0;
  /** How many bytes the last `compare` found equal before the first difference. */
  matched = 0;

  get byteLength(): number {
    let total = 0;
    for (const chunk of this.#bytes) total += chunk.length;
    return total;
  }

  /** Bytes of the slots in use. While keys are packed, only of those that have moved. */
  get usedBytes(): number {
    return this.#used * 2 ** GRANULE_SHIFT;
  }

  /** Whether so few slots are in use that `packKeys` should run. */
  get isSparse(): boolean {
    const granules = this.#granules;
    return (
      granules >= PACKED_CHUNKS_MIN * CHUNK_GRANULES && this.#used <= PACKED_SHARE_MAX * granules
    );
  }

  /**
   * Takes all further slots from new chunks. The present slots must not be freed any more, and can
   * be used until the returned function gives their chunks back.
   */
  retireChunks(): () => void {
    const retired = this.#current;
    this.#current = new Set();
    this.#free.clear();
    this.#granules = this.#used = this.#left = 0;
    return () => {
      for (const chunk of retired) this.#setChunk(chunk, 0);
      this.#released.push(...retired);
    };
  }

  isRetired(slot: number): boolean {
    return !this.#current.has(slot >>> CHUNK_SHIFT);
  }

  /** Copies the key into a new slot, and returns that. Both slots point to the same rows. */
  copy(slot: number): number {
    const copy = this.add(this.key(slot));
    this.setNewest(copy, this.newest(slot));
    this.setOldest(copy, this.oldest(slot));
    return copy;
  }

  /** A slot with a copy of `key`. The caller must set both rows. */
  add(key: Uint8Array): number {
    const slot = this.#allocate(granulesFor(key.length));
    this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + LENGTH] = key.length;
    this.#bytes[slot >>> CHUNK_SHIFT]!.set(key, startOf(slot));
    return slot;
  }

  free(slot: number): void {
    const granules = granulesFor(this.length(slot));
    this.#used -= granules;
    this.#release(slot, granules);
  }

  /**
   * Compares `key` with the key in `slot`: negative if `key` comes first, 0 if they are equal.
   * Their first `from` bytes must be equal, and are skipped. Sets `matched`.
   */
  compare(key: Uint8Array, slot: number, from: number): number {
    const chunk = this.#bytes[slot >>> CHUNK_SHIFT]!;
    const length = this.length(slot);
    const start = startOf(slot);
    const shared = key.length < length ? key.length : length;
    for (let i = from; i < shared; i++) {
      const difference = key[i]! - chunk[start + i]!;
      if (difference !== 0) {
        this.matched = i;
        return difference;
      }
    }
    this.matched = shared;
    return key.length - length;
  }

  /** How many bytes the keys of two slots have in common at the start. */
  shared(a: number, b: number): number {
    const bytesA = this.#bytes[a >>> CHUNK_SHIFT]!;
    const bytesB = this.#bytes[b >>> CHUNK_SHIFT]!;
    const startA = startOf(a);
    const startB = startOf(b);
    const length = Math.min(this.length(a), this.length(b));
    let i = 0;
    while (i < length && bytesA[startA + i] === bytesB[startB + i]) i++;
    return i;
  }

  /**
   * Four bytes of the key in `slot`, from offset `from` on, as a number that sorts as the bytes do.
   * Bytes after the end of the key count as zeros.
   */
  digest(slot: number, from: number): number {
    const start = startOf(slot);
    return digestIn(this.#bytes[slot >>> CHUNK_SHIFT]!, start + from, start + this.length(slot));
  }

  /** A view of the key's bytes, valid as long as the slot is in use. */
  key(slot: number): Uint8Array {
    const start = startOf(slot);
    return this.#bytes[slot >>> CHUNK_SHIFT]!.subarray(start, start + this.length(slot));
  }

  newest(slot: number): number {
    return this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + NEWEST]!;
  }

  setNewest(slot: number, row: number): void {
    this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + NEWEST] = row;
  }

  oldest(slot: number): number {
    return this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + OLDEST]!;
  }

  setOldest(slot: number, row: number): void {
    this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + OLDEST] = row;
  }

  length(slot: number): number {
    return this.#words[slot >>> CHUNK_SHIFT]![(slot & CHUNK_MASK) * 2 + LENGTH]!;
  }

  #allocate(granules: number): number {
    this.#used += granules;
    const reused = this.#free.get(granules) ?? NO_SLOT;
    if (reused !== NO_SLOT) {
      this.#free.set(granules, this.newest(reused));
      return reused;
    }
    // A key that is longer than a chunk gets a chunk of its own.
    if (granules > CHUNK_GRANULES) return this.#addChunk(granules);
    if (granules > this.#left) this.#openChunk();
    const slot = this.#next;
    this.#next += granules;
    this.#left -= granules;
    return slot;
  }

  #release(slot: number, granules: number): void {
    this.setNewest(slot, this.#free.get(granules) ?? NO_SLOT);
    this.#free.set(granules, slot);
  }

  #openChunk(): void {
    if (this.#left > 0) this.#release(this.#next, this.#left);
    this.#next = this.#addChunk(CHUNK_GRANULES);
    this.#left = CHUNK_GRANULES;
  }

  #addChunk(granules: number): number {
    const chunk = this.#released.pop() ?? this.#bytes.length;
    this.#setChunk(chunk, granules);
    this.#current.add(chunk);
    this.#granules += granules;
    return chunk * CHUNK_GRANULES;
  }

  #setChunk(chunk: number, granules: number): void {
    const memory = new ArrayBuffer(granules << GRANULE_SHIFT);
    this.#bytes[chunk] = new Uint8Array(memory);
    this.#words[chunk] = new Int32Array(memory);
  }
}

function granulesFor(keyBytes: number): number {
  return (HEADER_BYTES + keyBytes + 7) >>> GRANULE_SHIFT;
}

function startOf(slot: number): number {
  return ((slot & CHUNK_MASK) << GRANULE_SHIFT) + HEADER_BYTES;
}

/**
 * Four bytes of a key from `from` on, as a signed number that sorts as the bytes do. Bytes after
 * the end of the key count as zeros, so different keys may have equal digests.
 */
export function digestOf(key: Uint8Array, from: number): number {
  return digestIn(key, from, key.length);
}

function digestIn(bytes: Uint8Array, from: number, end: number): number {
  let digest = 0;
  if (from + 4 <= end) {
    digest =
      (bytes[from]! << 24) | (bytes[from + 1]! << 16) | (bytes[from + 2]! << 8) | bytes[from + 3]!;
  } else {
    for (let i = from, shift = 24; i < end; i++, shift -= 8) digest |= bytes[i]! << shift;
  }
  return digest ^ 0x8000_0000;
}
