import { BoltError, type Db } from "../../bolt/index.ts";

/** The unit of a window. Leaves that lie this close together take one read. */
export const WINDOW_BLOCK_BYTES = 32 * 1024;
/** No more of a leaf is prefetched. The rest of a longer one is worth a read of its own. */
const LEAF_BYTES_MAX = 64 * 1024;
/** Planning a larger window would take more than a slice or two. */
const WINDOW_LEAVES_MAX = 8192;

const START = { none: 0, found: 1, prefetched: 2 } as const;

/**
 * Where the branches and leaves of a file begin, as its branches say. Only a leaf itself has its
 * length, so it is taken to reach up to the next one in the file. This takes at most 1.25 MB of
 * memory for each GB.
 */
export class Layout {
  readonly #pageSize: number;
  /** A `START` for each page. */
  readonly #starts: Uint8Array;
  /** The leaves of each bucket, in the order of their keys. */
  readonly #buckets: Uint32Array[] = [];

  constructor({ pageSize, sizeInPages }: Db) {
    this.#pageSize = pageSize;
    this.#starts = new Uint8Array(sizeInPages);
  }

  /** Throws BoltError for a page that is known or does not exist, so a walk ends on any file. */
  add(page: number): void {
    if (this.#starts[page] !== START.none) throw new BoltError(`a wrong reference to page ${page}`);
    this.#starts[page] = START.found;
  }

  addBucket(leaves: readonly number[]): void {
    this.#buckets.push(Uint32Array.from(leaves));
  }

  /**
   * The blocks of the leaves from `leaf` on, in the order of their keys, that take about `bytesMax`
   * of the system's cache. No leaf is in two windows. Empty if `leaf` is no leaf of a bucket.
   */
  takeWindow(leaf: number, bytesMax: number): Set<number> {
    const blocks = new Set<number>();
    // The rest of a long leaf enters the cache, too, when the leaf is used.
    let restBytes = 0;
    for (const page of this.#leavesFrom(leaf)) {
      if (this.#starts[page] === START.prefetched) break;
      if (blocks.size * WINDOW_BLOCK_BYTES + restBytes >= bytesMax) break;
      this.#starts[page] = START.prefetched;
      const start = page * this.#pageSize;
      const bytes = this.#bytesToNext(page, bytesMax);
      const end = (start + Math.min(bytes, LEAF_BYTES_MAX)) / WINDOW_BLOCK_BYTES;
      for (let at = Math.floor(start / WINDOW_BLOCK_BYTES); at < end; at++) blocks.add(at);
      restBytes += Math.max(0, bytes - LEAF_BYTES_MAX);
    }
    return blocks;
  }

  #leavesFrom(leaf: number): Iterable<number> {
    if (this.#starts[leaf] !== START.found) return [];
    for (const leaves of this.#buckets) {
      const at = leaves.indexOf(leaf);
      if (at >= 0) return leaves.subarray(at, at + WINDOW_LEAVES_MAX);
    }
    return [];
  }

  #bytesToNext(page: number, bytesMax: number): number {
    const limit = page + bytesMax / this.#pageSize;
    let next = page + 1;
    while (next < limit && this.#starts[next] === START.none) next++;
    return (next - page) * this.#pageSize;
  }
}
