import type { Entry } from "../../../wire/proto/index.ts";

/** Bytes of entries between two marks. */
const MARK_BYTES = 1024 * 1024;

/** Estimates how many bytes of entries follow an index, to about a megabyte. */
export class LogSize {
  /** Bytes of all entries so far. */
  #total = 0;
  #marks: { index: number; total: number }[] = [];

  add(entries: readonly Entry[]): void {
    for (const { index, data } of entries) {
      this.#total += data.length;
      const last = this.#marks.at(-1)?.total ?? 0;
      if (this.#total - last >= MARK_BYTES) this.#marks.push({ index, total: this.#total });
    }
  }

  /** Bytes of the entries after the index, counted from the last mark at or before it. */
  bytesAfter(index: number): number {
    return this.#total - (this.#marks.findLast((mark) => mark.index <= index)?.total ?? 0);
  }

  /**
   * The lowest marked index that is followed by no more than this many bytes; 0 if there is none.
   */
  indexWithin(bytes: number): number {
    return this.#marks.find((mark) => this.#total - mark.total <= bytes)?.index ?? 0;
  }

  /**
   * Removes the marks before the last one at or before the index, which `bytesAfter` still needs.
   */
  release(index: number): void {
    const first = this.#marks.findLastIndex((mark) => mark.index <= index);
    if (first > 0) this.#marks = this.#marks.slice(first);
  }
}
