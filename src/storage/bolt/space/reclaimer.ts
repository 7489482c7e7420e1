import { type Slices } from "../../../common/base/index.ts";
import { type Freelist } from "../freelist.ts";
import { type Pager } from "../pager.ts";
import { type Tree } from "../tree.ts";
import { Repacker } from "./repack.ts";
import { GAIN_BYTES_MIN, Shrinker, type Space } from "./shrink.ts";
import { Slider } from "./slide.ts";

/** The share of the pages in use that repacking must gain to begin in the background. */
const GAIN_SHARE_MIN: Readonly<Record<Space, number>> = {
  ample: 1 / 4,
  short: 1 / 12,
  tight: 1 / 50,
};
/** The share of their length that neighbouring leaves must gain in a defragmentation. */
const DEFRAGMENT_GAIN_SHARE_MIN = 1 / 64;
/** The last leaves of the buckets are partly empty, and stay so. About this many pages are. */
const LAST_LEAVES = 4;
/** Free pages that a defragmentation may leave: a share of the file, and some for the next commit. */
const GAPS_MAX = { share: 1 / 32, pages: 16 };
/** A batch may be this share of the file, even if it might find no place but at the end. */
const BATCH_SHARE = 1 / 64;
/** How far repacking may make the file grow while many pages are free: the lesser of both. */
const GROWTH_MAX = { share: 1 / 16, pages: 512 };

/** Prepares one commit. */
type Step = (pagesMax: number) => Slices<void>;

/**
 * Decides how each commit helps to make the file smaller. There are three ways. All of them only
 * open pages for change, so they need no second file and nothing special after a crash:
 *
 * 1. `Repacker` turns sparse leaves into free pages.
 * 2. `Shrinker` moves pages from the end of the file into free ones.
 * 3. `Slider` closes gaps that no leaf fits into. It rewrites the whole file, so only a
 *    defragmentation uses it.
 *
 * While a commit is pinned, its pages cannot be reused, so the first and the third would only make
 * the file grow. They wait.
 */
export class Reclaimer {
  readonly #pager: Pager;
  readonly #freelist: Freelist;
  readonly #repacker: Repacker;
  readonly #shrinker: Shrinker;
  /** The steps of the defragmentation that is under way. The first call of `run` makes them. */
  #defragmentation: Iterator<Step, void> | "asked" | undefined;
  /** The gain that the last pass of the repacker has left. Only more than that is worth a pass. */
  #gainLeft = 0;
  /** The size in pages beyond which repacking should not make the file grow. */
  #ceiling = 0;

  constructor(pager: Pager, freelist: Freelist) {
    this.#pager = pager;
    this.#freelist = freelist;
    this.#repacker = new Repacker(pager);
    this.#shrinker = new Shrinker(pager, freelist);
  }

  /** About how many pages a defragmentation would give back. */
  get reclaimablePages(): number {
    return this.#freelist.count + this.#freelist.waitingCount + this.#gain;
  }

  /** About how many pages repacking would free. */
  get #gain(): number {
    return Math.max(0, Math.floor(this.#pager.runs.totalGain) - LAST_LEAVES);
  }

  /** Starts a defragmentation, in place of one that is under way. */
  defragment(): void {
    this.#defragmentation = "asked";
  }

  get isDefragmenting(): boolean {
    return this.#defragmentation !== undefined;
  }

  /** Whether `run` or a commit can make the file smaller. */
  isDue(space: Space): boolean {
    if (this.isDefragmenting) return !this.#freelist.isPinned;
    return this.#shrinker.isDue(space) || this.wantsRepacking(space);
  }

  /** Whether the free pages at the end are worth a commit that changes nothing else. */
  get wantsTrim(): boolean {
    return this.#shrinker.wantsTrim;
  }

  /** Call this after each commit. */
  committed(): void {
    this.#shrinker.committed();
  }

  /** Opens about `pagesMax` pages at most, which the next commit writes. */
  *run(trees: readonly Tree[], pagesMax: number, space: Space): Slices<void> {
    if (this.#defragmentation === "asked") this.#defragmentation = this.#defragment(trees);
    if (this.#defragmentation === undefined) return yield* this.#tidy(trees, pagesMax, space);
    if (this.#freelist.isPinned) return;
    const step = this.#defragmentation.next();
    if (step.done === true) this.#defragmentation = undefined;
    else yield* step.value(pagesMax);
  }

  /** The work in the background. Moving comes first, because it is what cuts the file. */
  *#tidy(trees: readonly Tree[], pagesMax: number, space: Space): Slices<void> {
    const repacker = this.#repacker;
    if (!this.wantsRepacking(space) || (!repacker.isUnderWay && this.#shrinker.isDue(space))) {
      return yield* this.#shrinker.run(trees, pagesMax, space);
    }
    if (!repacker.isUnderWay) this.#beginRepacking(trees, GAIN_SHARE_MIN[space] / 2);
    if (this.#isOutOfRoom) repacker.end();
    yield* this.#repack(pagesMax);
  }

  /** Each step is decided when the commit of the step before it is durable. */
  *#defragment(trees: readonly Tree[]): Generator<Step, void> {
    if (this.#gain > 0) this.#beginRepacking(trees, DEFRAGMENT_GAIN_SHARE_MIN);
    do {
      this.#raiseCeiling();
      while (this.#repacker.isUnderWay && !this.#isOutOfRoom) yield (max) => this.#repack(max);
      yield* this.#moveDown(trees);
      if (!this.#hasGaps) continue;
      const slider = new Slider(this.#pager, trees, this.#freelist.first!);
      while (slider.isUnderWay) yield (max) => slider.run(this.#room(max));
      yield* this.#moveDown(trees);
    } while (this.#repacker.isUnderWay);
    this.#gainLeft = this.#pager.runs.totalGain;
  }

  *#moveDown(trees: readonly Tree[]): Generator<Step, void> {
    this.#shrinker.defragment();
    while (this.#shrinker.isDefragmenting) yield (max) => this.#shrinker.run(trees, max, "short");
  }

  /**
   * A pass begins only when clients have made much new gain since the last one. So the work stays
   * in proportion to theirs, even where the estimate of the gain is wrong.
   */
  wantsRepacking(space: Space): boolean {
    if (this.#freelist.isPinned) return false;
    if (this.#repacker.isUnderWay) return true;
    const { runs, limit, pageSize } = this.#pager;
    this.#gainLeft = Math.min(this.#gainLeft, runs.totalGain);
    const gain = runs.totalGain - this.#gainLeft;
    const isMuch = gain >= GAIN_SHARE_MIN[space] * (limit - this.#freelist.count);
    return isMuch && gain * pageSize >= GAIN_BYTES_MIN[space];
  }

  #beginRepacking(trees: readonly Tree[], gainShareMin: number): void {
    this.#repacker.begin(trees, gainShareMin);
    this.#ceiling = 0;
    this.#raiseCeiling();
  }

  #raiseCeiling(): void {
    const { limit } = this.#pager;
    const growth = Math.min(GROWTH_MAX.pages, GROWTH_MAX.share * limit);
    this.#ceiling = Math.max(this.#ceiling, limit + growth);
  }

  *#repack(pagesMax: number): Slices<void> {
    yield* this.#repacker.run({ room: this.#room(pagesMax), pagesMax });
    if (!this.#repacker.isUnderWay) this.#gainLeft = this.#pager.runs.totalGain;
  }

  /** How many pages a commit may rewrite, so that the file hardly grows. */
  #room(pagesMax: number): number {
    const { longest, count } = this.#freelist;
    return Math.min(pagesMax, Math.max(longest, Math.min(count, BATCH_SHARE * this.#pager.limit)));
  }

  /** Whether the file grows because repacked leaves are longer than its gaps. */
  get #isOutOfRoom(): boolean {
    return this.#pager.limit > this.#ceiling && this.#hasGaps;
  }

  get #hasGaps(): boolean {
    const { limit } = this.#pager;
    const gaps = this.#freelist.count - this.#freelist.tail(limit);
    return gaps > GAPS_MAX.share * limit + GAPS_MAX.pages;
  }
}
