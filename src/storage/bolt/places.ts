import { compareRegions, viewBytes } from "../../common/base/index.ts";
import { keyStart, pageId, pageOverflow, valueBytes } from "./page.ts";
import type { PageSource } from "./pager.ts";

/** A shorter value is best read with its whole page, which then serves its neighbours, too. */
export const LARGE_VALUE_BYTES = 1024;

const CHUNK_SHIFT = 14;
const CHUNK_MASK = (1 << CHUNK_SHIFT) - 1;

/** Where a key lies in the file, with its value after it. Valid only in the Db that gave it. */
export interface FilePlace {
  /** The first page of the leaf. Never 0. */
  readonly page: number;
  /** How often a leaf or branch at this page had been freed before. */
  readonly generation: number;
  /** The position of the key in the leaf, in bytes. */
  readonly start: number;
}

/** Learns where a commit puts a key. Key and value are views, valid during the call. */
export type PlaceListener = (key: Uint8Array, value: Uint8Array, place: FilePlace) => void;

/** As `PlaceListener`, for all pairs: only some have a place. */
export type PairListener = (key: Uint8Array, value: Uint8Array, place?: FilePlace) => void;

/**
 * Reads a value by its place: one read of its own bytes, without a descent. A place is only a hint,
 * and may be kept for any time. The bytes at a place cannot prove that it is still right: a freed
 * page may be half overwritten or cut off, and a user's value may imitate a key. So each page has a
 * generation, and freeing a leaf invalidates all places in it.
 */
export class Places {
  readonly #source: PageSource;
  readonly #pageSize: number;
  /** The generations by page, modulo 2^32, in chunks. In a missing chunk, all are 0. */
  readonly #generations: (Uint32Array | undefined)[] = [];
  /** The pages of the commit that is being made or written. The file may not have them yet. */
  readonly unwritten = new Set<number>();

  constructor(source: PageSource, pageSize: number) {
    this.#source = source;
    this.#pageSize = pageSize;
  }

  /**
   * The place of an element of a leaf that is in use. Undefined for a small value in a leaf without
   * overflow, and in an inline bucket.
   */
  of(leaf: Uint8Array, index: number): FilePlace | undefined {
    if (pageOverflow(leaf) === 0 && valueBytes(leaf, index) < LARGE_VALUE_BYTES) return undefined;
    const page = pageId(leaf);
    if (page === 0) return undefined;
    return { page, generation: this.#generation(page), start: keyStart(leaf, index) };
  }

  /** Invalidates the places in the leaf that begins at this page. */
  free(page: number): void {
    const chunk = (this.#generations[page >>> CHUNK_SHIFT] ??= new Uint32Array(CHUNK_MASK + 1));
    chunk[page & CHUNK_MASK]!++;
  }

  /**
   * A view of the key's value of `length` bytes, valid until the next read. Undefined if the place
   * is outdated, is that of another key, or cannot be read now: the caller must then ask the tree.
   * Throws PageMiss.
   */
  read(place: FilePlace, key: Uint8Array, length: number): Uint8Array | undefined {
    const { page, generation, start } = place;
    if (generation !== this.#generation(page) || this.unwritten.has(page)) return undefined;
    const bytes = this.#source.readExactly?.(page * this.#pageSize + start, key.length + length);
    if (bytes === undefined) return undefined;
    const isKey = compareRegions(bytes, 0, key.length, key, 0, key.length) === 0;
    return isKey ? viewBytes(bytes, key.length, length) : undefined;
  }

  #generation(page: number): number {
    return this.#generations[page >>> CHUNK_SHIFT]?.[page & CHUNK_MASK] ?? 0;
  }
}
