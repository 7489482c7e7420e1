import { EMPTY_SHARE_MAX } from "./cuts.ts";
import {
  ELEMENT_BYTES,
  isLeafPage,
  keyBytes,
  PAGE_HEADER_BYTES,
  pageCount,
  pageId,
  pageOverflow,
  statedValueBytes,
} from "./page.ts";
import { LARGE_VALUE_BYTES } from "./places.ts";

const CHUNK_SHIFT = 14;
const CHUNK_MASK = (1 << CHUNK_SHIFT) - 1;
/** A length and a gain take one byte each. A gain is counted in such parts of a page. */
const PARTS = 256;

/**
 * The leaves and branches of the newest commit, by their first pages: how long each is, and what a
 * leaf would gain by being repacked with its neighbours. With this, sparse leaves are found without
 * reading any. It takes 0.5 MB of memory for each GB.
 */
export class Runs {
  readonly #pageSize: number;
  /** `PARTS` times the length, plus the gain, in chunks. 0 where no leaf or branch begins. */
  readonly #entries: (Uint16Array | undefined)[] = [];
  #gainParts = 0;

  constructor(pageSize: number) {
    this.#pageSize = pageSize;
  }

  /** The gains of all leaves together, in pages. */
  get totalGain(): number {
    return this.#gainParts / PARTS;
  }

  /** The length in pages, of which at most 255 count; 0 if no leaf or branch begins at this page. */
  length(page: number): number {
    return Math.floor(this.#get(page) / PARTS);
  }

  /** The gain in pages, which is less than 1. */
  gain(page: number): number {
    return (this.#get(page) % PARTS) / PARTS;
  }

  /** Notes a leaf or a branch with its overflow. Noting it again changes nothing. */
  add(page: Uint8Array): void {
    const length = Math.min(1 + pageOverflow(page), PARTS - 1);
    const gain = isLeafPage(page) ? gainOf(page, this.#pageSize) : 0;
    const parts = Math.min(Math.max(0, Math.round(gain * PARTS)), PARTS - 1);
    this.#set(pageId(page), length * PARTS + parts);
  }

  remove(page: number): void {
    this.#set(page, 0);
  }

  #get(page: number): number {
    return this.#entries[page >>> CHUNK_SHIFT]?.[page & CHUNK_MASK] ?? 0;
  }

  #set(page: number, entry: number): void {
    const chunk = (this.#entries[page >>> CHUNK_SHIFT] ??= new Uint16Array(CHUNK_MASK + 1));
    this.#gainParts += (entry % PARTS) - (chunk[page & CHUNK_MASK]! % PARTS);
    chunk[page & CHUNK_MASK] = entry;
  }
}

/**
 * An estimate of the pages that a leaf's rows would save among rows like them, in `tight` leaves.
 * It errs on the low side, so that a leaf which was just repacked promises no further gain.
 */
function gainOf(leaf: Uint8Array, pageSize: number): number {
  const count = pageCount(leaf);
  let bytes = 0;
  let largest = 0;
  let hasLarge = leaf.length > pageSize;
  for (let i = 0; i < count; i++) {
    const valueBytes = statedValueBytes(leaf, i);
    const size = ELEMENT_BYTES + keyBytes(leaf, i) + valueBytes;
    bytes += size;
    largest = Math.max(largest, size);
    hasLarge ||= valueBytes >= LARGE_VALUE_BYTES;
  }
  if (hasLarge) {
    return (leaf.length - (PAGE_HEADER_BYTES + bytes) / (1 - EMPTY_SHARE_MAX.tight)) / pageSize;
  }
  const room = pageSize - PAGE_HEADER_BYTES;
  if (count === 0 || room - bytes < largest) return 0;
  return 1 - count / Math.floor((room * count) / bytes);
}
