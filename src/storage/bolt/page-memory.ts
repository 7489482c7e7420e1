import { allocBytes, EMPTY_BYTES } from "../../common/base/index.ts";

/** Pages allocated at a time. The number grows while a commit continues. */
const SLAB_PAGES_MIN = 16;
const SLAB_PAGES_MAX = 256;

/**
 * Memory for new pages. Pages share a slab, so that neighbours can be written in one call. The
 * memory is never reused, because readers may keep a page; but the next commit uses the rest of the
 * last slab.
 */
export class PageMemory {
  readonly #pageSize: number;
  #slab: Uint8Array = EMPTY_BYTES;
  #used = 0;
  #slabPages = SLAB_PAGES_MIN;

  constructor(pageSize: number) {
    this.#pageSize = pageSize;
  }

  /** A new commit begins with small slabs. */
  begin(): void {
    this.#slabPages = SLAB_PAGES_MIN;
  }

  /** Memory for `pages` pages. The caller must fill all of it. */
  take(pages: number): Uint8Array {
    const length = pages * this.#pageSize;
    if (pages > SLAB_PAGES_MIN) return allocBytes(length);
    if (this.#used + length > this.#slab.length) {
      this.#slab = allocBytes(this.#slabPages * this.#pageSize);
      this.#used = 0;
      this.#slabPages = Math.min(SLAB_PAGES_MAX, 2 * this.#slabPages);
    }
    this.#used += length;
    return this.#slab.subarray(this.#used - length, this.#used);
  }
}
