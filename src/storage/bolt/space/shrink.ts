import { lookAhead, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { PAGE_COST, ROW_COST } from "../costs.ts";
import { type Freelist } from "../freelist.ts";
import { childId, countOf, isLeaf, keyOf, type Level, Node, openedChild } from "../node.ts";
import { pageId, pageOverflow } from "../page.ts";
import { type Pager } from "../pager.ts";
import { type Tree } from "../tree.ts";
import { BRANCHES_MAX, loading, openLeaf, openPath, Pass, type Path } from "./pass.ts";

/** How near the file is to its limit. The nearer it is, the smaller the gains that are worth work. */
export type Space = "ample" | "short" | "tight";

/** In the background, shrinking the file by less than this is not worth the work. */
export const GAIN_BYTES_MIN: Readonly<Record<Space, number>> = {
  ample: 1024 * 1024,
  short: 96 * 1024,
  tight: 96 * 1024,
};
/** The file is not shrunk while less than this share of it is free. */
const FREE_SHARE_MIN: Readonly<Record<Space, number>> = {
  ample: 1 / 10,
  short: 1 / 10,
  tight: 1 / 20,
};
/** Free pages that a pass leaves in the file, so that the next changes need not grow it. */
const SLACK_SHARE = 1 / 16;
const TIGHT_SLACK_SHARE = 1 / 40;
const SLACK_PAGES = 16;
/** A defragmentation ends after so many passes, however much is written during it. */
const PASSES_MAX = 8;

/**
 * Moves pages from the end of the file into free ones before them. Free pages then gather at the
 * end, where a commit cuts them off. A pass visits all trees once, in the order of keys, and opens
 * the pages to be moved for change; the next commit writes them to a lower place, as it does with
 * all changed pages. Each commit moves only a few.
 */
export class Shrinker {
  readonly #pager: Pager;
  readonly #freelist: Freelist;
  readonly #pass = new Pass();
  /** The target size of the file: the pass moves the pages at or beyond this page number. */
  #goal = 0;
  /** How many pages were free when the goal was set. */
  #freeAtStart = 0;
  /** How many pages the current pass has moved, and how many the open transaction has moved. */
  #moved = 0;
  #movedNow = 0;
  /** Passes left of a defragmentation. 0: none is under way. */
  #passesLeft = 0;
  /** After a pass with little gain, the next one waits until this many pages are free. */
  #freePagesMin = 0;
  /** Whether the next commit cuts off the free pages at the end even if they are few. */
  #trimsAll = false;

  constructor(pager: Pager, freelist: Freelist) {
    this.#pager = pager;
    this.#freelist = freelist;
  }

  /**
   * From now on `run` makes passes until one moves no page, at most `PASSES_MAX`, however few pages
   * are free.
   */
  defragment(): void {
    this.#pass.end();
    this.#passesLeft = PASSES_MAX;
  }

  get isDefragmenting(): boolean {
    return this.#passesLeft > 0 || this.#trimsAll;
  }

  /** Whether `run` or a commit can make the file smaller. */
  isDue(space: Space): boolean {
    if (this.#pass.isUnderWay || this.wantsTrim) return true;
    return this.#hasLongTail(space) || this.#wantsPass(space);
  }

  /** Whether the free pages at the end are worth a commit that changes nothing else. */
  get wantsTrim(): boolean {
    return this.#trimsAll ? this.#freelist.tail(this.#pager.limit) > 0 : this.#hasLongTail("ample");
  }

  #hasLongTail(space: Space): boolean {
    const { limit, pageSize } = this.#pager;
    const tail = this.#freelist.tail(limit);
    return tail * pageSize >= GAIN_BYTES_MIN[space] && tail >= limit * FREE_SHARE_MIN[space];
  }

  /**
   * Call this after each commit, which has written the opened pages and cut off the free ones at
   * the end.
   */
  committed(): void {
    this.#trimsAll = false;
    this.#movedNow = 0;
  }

  #wantsPass(space: Space): boolean {
    const { size, free } = this.#sizes();
    if (this.#passesLeft > 0) return true;
    this.#freePagesMin = Math.min(this.#freePagesMin, free + size * SLACK_SHARE);
    const isMuch =
      free * this.#pager.pageSize >= GAIN_BYTES_MIN[space] && free >= size * FREE_SHARE_MIN[space];
    return isMuch && free >= this.#freePagesMin;
  }

  /** Pages of the file, and how many of them are free. Both without the free pages at its end. */
  #sizes(): { size: number; free: number } {
    const tail = this.#freelist.tail(this.#pager.limit);
    return { size: this.#pager.limit - tail, free: this.#freelist.count - tail };
  }

  /**
   * Opens pages for the next commit to move: up to about `pagesMax`, from at most `BRANCHES_MAX`
   * branches. Writes wait meanwhile, so a branch that needs a slow disk is the last. Does nothing
   * if no pass is under way and none is due.
   */
  *run(trees: Iterable<Tree>, pagesMax: number, space: Space): Slices<void> {
    this.#trimsAll ||= this.#hasLongTail(space);
    if (!this.#pass.isUnderWay) {
      if (!this.#wantsPass(space)) return;
      this.#begin(trees, space === "tight" ? TIGHT_SLACK_SHARE : SLACK_SHARE);
    }
    const budget = new SliceBudget();
    for (let branches = 0; branches < BRANCHES_MAX && this.#pass.isUnderWay; branches++) {
      if (this.#movedNow >= pagesMax) return;
      const isSlow = yield* loading(() => budget.spend(this.#moveNext(pagesMax)));
      if (isSlow) return;
      if (budget.isSpent()) yield;
    }
  }

  /** Visits the next branch. Returns the cost in nanoseconds. */
  #moveNext(pagesMax: number): number {
    const before = this.#movedNow;
    const path = this.#pass.path();
    this.#moveBelow(path, pagesMax);
    this.#pass.resumeFrom(path.next);
    if (!this.#pass.isUnderWay) this.#end();
    const cost = PAGE_COST + countOf(path.levels.at(-1)!) * ROW_COST;
    return cost + (this.#movedNow - before) * 2 * PAGE_COST;
  }

  #begin(trees: Iterable<Tree>, slackShare: number): void {
    const { size, free } = this.#sizes();
    const used = size - free;
    const slack = this.#passesLeft > 0 ? 0 : used * slackShare;
    // Each commit writes the upper branches anew. Without room for them, passes would never end.
    this.#goal = Math.ceil(used + slack) + (this.#passesLeft === PASSES_MAX ? 0 : SLACK_PAGES);
    this.#freeAtStart = free;
    this.#pass.begin(trees);
    this.#moved = 0;
  }

  #end(): void {
    const { size, free } = this.#sizes();
    const gainedLittle = this.#moved < (size * SLACK_SHARE) / 4;
    // The pass has not tried to fill the pages that were freed after it began.
    const tried = Math.min(free, this.#freeAtStart);
    this.#freePagesMin = gainedLittle ? tried + size * SLACK_SHARE : 0;
    if (this.#passesLeft === 0) return;
    this.#passesLeft = this.#moved === 0 ? 0 : this.#passesLeft - 1;
    this.#trimsAll = this.#freelist.tail(this.#pager.limit) > 0;
  }

  /** Opens the pages to be moved on the path, and below its last branch. */
  #moveBelow(path: Path, pagesMax: number): void {
    const { levels, indexes } = path;
    if (levels.some((level) => this.#isHigh(level))) this.#open(path);
    const branch = levels.at(-1)!;
    if (isLeaf(branch)) return;
    for (let i = indexes.at(-1)!; i < countOf(branch); i++) {
      if (this.#movedNow >= pagesMax) {
        path.next = keyOf(this.#pager, levels.at(-1)!, i);
        return;
      }
      try {
        this.#moveLeaf(path, i);
      } catch (error) {
        const following = this.#highLeaves(levels.at(-1)!, i + 1);
        throw lookAhead(error, following, (id) => this.#pager.readBriefly(id));
      }
    }
  }

  /** The pages of the unopened leaves that lie at or beyond the goal, from an index on. */
  *#highLeaves(branch: Level, from: number): Iterable<number> {
    for (let i = from; i < countOf(branch); i++) {
      const id = childId(branch, i);
      if (openedChild(branch, i) === undefined && id >= this.#goal) yield id;
    }
  }

  #isHigh(level: Level): boolean {
    return !(level instanceof Node) && pageId(level) >= this.#goal;
  }

  #open(path: Path): void {
    this.#count(path.levels.filter((level) => this.#isHigh(level)).length);
    openPath(path);
  }

  /**
   * Opens a leaf that lies at or beyond the goal, so that the next commit moves it. The leaf stays
   * if no lower place can be reserved for it: otherwise it could move up and down for ever.
   */
  #moveLeaf(path: Path, index: number): void {
    const branch = path.levels.at(-1)!;
    const id = childId(branch, index);
    if (openedChild(branch, index) !== undefined || id < this.#goal) return;
    const page = this.#pager.readBriefly(id);
    const pages = 1 + pageOverflow(page);
    const home = this.#freelist.reserve(pages, id);
    if (home === undefined) return;
    this.#open(path);
    openLeaf(path, index, page).home = home;
    this.#count(pages);
  }

  #count(pages: number): void {
    this.#moved += pages;
    this.#movedNow += pages;
  }
}
