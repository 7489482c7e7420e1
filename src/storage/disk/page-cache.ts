/**
 * Memory that a page takes besides its bytes: map entry, object and buffer headers. Approximate.
 */
const ENTRY_BYTES = 256;

interface Entry {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** Whether the page was read since it was added, or since the eviction hand last passed it. */
  used: boolean;
  /** A caller may keep `bytes`, so they must never be overwritten. */
  isLent: boolean;
  newer: Entry | undefined;
  older: Entry | undefined;
}

/**
 * Pages in memory, up to a number of bytes, in the order in which they were added. To evict a page,
 * a hand moves from old to new pages: it skips each page that was read since its last visit, and
 * takes the first other one (SIEVE, NSDI 2024). So pages that are read once evict nothing that is
 * in use. The memory of an evicted page is used for the next page, unless a caller may keep it.
 */
export class PageCache {
  readonly #bytesMax: number;
  readonly #entries = new Map<number, Entry>();
  #newest: Entry | undefined;
  #oldest: Entry | undefined;
  #hand: Entry | undefined;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * The memory that the cache uses. It exceeds the limit only if one page alone is larger than
   * that.
   */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * A cached page; undefined if it is not cached. The caller may keep the bytes: they never change.
   */
  get(id: number): Uint8Array | undefined {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.isLent = true;
    return this.peek(id);
  }

  /**
   * A cached page; undefined if it is not cached. The bytes are valid only until the next call of
   * `makeSpace`, which may hand their memory out for another page.
   */
  peek(id: number): Uint8Array | undefined {
    const entry = this.#entries.get(id);
    if (entry === undefined) return undefined;
    entry.used = true;
    return entry.bytes;
  }

  /**
   * Evicts pages until one of `length` bytes fits. Returns the memory of an evicted page for reuse,
   * if one had exactly that length and no caller may have kept it.
   */
  makeSpace(length: number): Uint8Array | undefined {
    let memory: Uint8Array | undefined;
    while (this.#bytes + length + ENTRY_BYTES > this.#bytesMax && this.#entries.size > 0) {
      const { isLent, bytes } = this.#evict();
      if (!isLent && bytes.length === length) memory = bytes;
    }
    return memory;
  }

  set(id: number, bytes: Uint8Array, { isLent = true } = {}): void {
    this.delete(id);
    this.makeSpace(bytes.length);
    const cost = bytes.length + ENTRY_BYTES;
    const entry = { id, bytes, used: false, isLent, newer: undefined, older: this.#newest };
    if (this.#newest === undefined) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
    this.#entries.set(id, entry);
    this.#bytes += cost;
  }

  delete(id: number): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    if (this.#hand === entry) this.#hand = entry.newer;
    if (entry.newer === undefined) this.#newest = entry.older;
    else entry.newer.older = entry.older;
    if (entry.older === undefined) this.#oldest = entry.newer;
    else entry.older.newer = entry.newer;
    this.#entries.delete(id);
    this.#bytes -= entry.bytes.length + ENTRY_BYTES;
  }

  #evict(): Entry {
    let entry = this.#hand ?? this.#oldest!;
    while (entry.used) {
      entry.used = false;
      entry = entry.newer ?? this.#oldest!;
    }
    this.#hand = entry;
    this.delete(entry.id);
    return entry;
  }
}
