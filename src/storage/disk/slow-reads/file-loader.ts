import { assert, PageMiss } from "../../../common/base/index.ts";
import type { Extent, LoadedPages } from "./loaded-pages.ts";

/** A miss at most this many pages after the previous read is sequential. */
const NEAR_PAGES = 16;
/** While misses are sequential, each read is twice as long as the last, up to this many pages. */
const AHEAD_PAGES_MAX = 64;
/** A load begins no further reads for `PageMiss.later` once it has this many pages. */
const LOAD_PAGES_MAX = 256;
/** An extent is released after this many loads without a use. Work may alternate between places. */
const IDLE_LOADS_MAX = 3;

/** A miss that knows its file: reads go on in a file that a leader's snapshot has replaced. */
export class FileMiss extends PageMiss {
  readonly pages: LoadedPages;
  /** The page after the last one that is needed. */
  readonly end: number;
  /** As `end`, but with the overflow that the page is likely to have. */
  readonly likelyEnd: number;

  constructor(pages: LoadedPages, span: { first: number; end: number; likelyEnd: number }) {
    // Each cold read makes a miss, and a stack would be most of its cost.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(span.first, { isSlow: pages.threads.isSlow });
    Error.stackTraceLimit = stackTraceLimit;
    this.pages = pages;
    this.end = span.end;
    this.likelyEnd = span.likelyEnd;
  }
}

/**
 * Loads the pages that one piece of work misses. While `retry` repeats an operation, no page is
 * released. Thus the operation ends however small the cache is, and whatever others read. Work that
 * goes from item to item keeps a page for as long as it reads that page between its misses.
 */
export class FileLoader {
  readonly #priority: { readonly isUrgent: boolean };
  readonly #held = new Map<Extent, { uses: number; idleLoads: number }>();
  /** The newest extent that this loader has added. */
  #last: Extent | undefined;

  constructor(priority: { readonly isUrgent: boolean }) {
    this.#priority = priority;
  }

  /** Resolves when the work should try again. If the read has failed, that try throws its error. */
  async load(miss: PageMiss): Promise<void> {
    const needed = new Set<Extent>();
    let pages = 0;
    for (const each of [miss, ...miss.later]) {
      if (pages >= LOAD_PAGES_MAX) break;
      assert(each instanceof FileMiss, "a page file has missed the page");
      for (const extent of this.#cover(each)) {
        if (!needed.has(extent)) pages += extent.end - extent.first;
        needed.add(extent);
        this.#hold(extent);
      }
    }
    if (!miss.isOfSameOperation) this.#releaseIdle();
    for (const extent of needed) {
      if (extent.state !== "loading") continue;
      // Only one read at a time has the work's full rank, so a get passes the many reads of lists.
      extent.owner.threads.add(extent.read, this.#priority);
      await extent.owner.threads.wait(extent.listeners);
      // The wait has timed out.
      if (extent.state === "loading") return;
    }
  }

  end(): void {
    for (const extent of this.#held.keys()) extent.owner.release(extent);
    this.#held.clear();
  }

  #cover({ pages, page: first, end, likelyEnd, isSlow }: FileMiss): Set<Extent> {
    const last = this.#last;
    const isSequential = last !== undefined && first > last.first && first <= last.end + NEAR_PAGES;
    const ahead = isSlow && isSequential ? 2 * (last.end - last.first) : 0;
    const aheadEnd = Math.max(likelyEnd, first + Math.min(ahead, AHEAD_PAGES_MAX));
    return pages.cover({ first, end, aheadEnd });
  }

  #hold(extent: Extent): void {
    if (extent.holders === 0) this.#last = extent;
    if (!this.#held.has(extent)) extent.holders++;
    this.#held.set(extent, { uses: extent.uses, idleLoads: 0 });
    if (extent.state !== "loading") return;
    extent.owner.threads.add(extent.read, { isUrgent: this.#priority.isUrgent, isAhead: true });
  }

  #releaseIdle(): void {
    for (const [extent, hold] of this.#held) {
      hold.idleLoads = hold.uses === extent.uses ? hold.idleLoads + 1 : 0;
      hold.uses = extent.uses;
      if (hold.idleLoads <= IDLE_LOADS_MAX) continue;
      this.#held.delete(extent);
      extent.owner.release(extent);
    }
  }
}
