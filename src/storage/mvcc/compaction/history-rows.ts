import { EMPTY_BYTES, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { COMPARE_COST, KEY_COST } from "../costs.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { KeyWalk } from "../key-index/key-walk.ts";
import { NO_ROW } from "../key-index/row-slab.ts";

/** The number of buckets in a pass of the sort. */
const RADIX = 4096;
/** The number of items between two checks of a slice's budget. */
const BLOCK = 256;

/**
 * The rows of the index up to the revision of a compaction, and what it does with their records.
 * Only compactions change such rows, so writes may run between the slices. No page is read.
 */
export class HistoryRows {
  /** In the order of the records: `row` for one that stays, and `~row` for one that goes. */
  #entries: Int32Array;
  /** The target of the next pass of the sort. */
  #spare: Int32Array;
  /** The digit of each entry in the current pass. */
  readonly #digits: Uint16Array;
  /** The keys that lose rows. */
  readonly #slots: Int32Array;
  #slotCount = 0;
  #subMax = 0;
  length = 0;
  /** How many puts stay. */
  keptPuts = 0;
  /** How many tombstones stay. Those exactly at the revision do, for watchers. */
  keptTombstones = 0;

  private constructor({ rows, tree }: KeyIndex) {
    // The system provides memory only for the parts that are written.
    this.#entries = new Int32Array(rows.count);
    this.#spare = new Int32Array(rows.count);
    this.#digits = new Uint16Array(rows.count);
    this.#slots = new Int32Array(tree.size);
  }

  static *upTo(index: KeyIndex, revision: number): Slices<HistoryRows> {
    const history = new HistoryRows(index);
    yield* history.#gather(index, revision);
    yield* history.#sortBy((row) => index.rows.sub(row), history.#subMax);
    yield* history.#sortBy((row) => index.rows.main(row), revision);
    return history;
  }

  /** The slots of the keys that lose rows. */
  get slots(): Int32Array {
    return this.#slots.subarray(0, this.#slotCount);
  }

  /** The row of the record with this position in the order of revisions. */
  row(at: number): number {
    const entry = this.#entries[at]!;
    return entry < 0 ? ~entry : entry;
  }

  isKept(at: number): boolean {
    return this.#entries[at]! >= 0;
  }

  *#gather(index: KeyIndex, revision: number): Slices<void> {
    const { rows } = index;
    const walk = new KeyWalk(index, { from: EMPTY_BYTES, to: undefined });
    const budget = new SliceBudget();
    // One key may have more rows than fit into a slice, so a step takes either a key or a row.
    let row = NO_ROW;
    while (row !== NO_ROW || walk.slot !== NO_SLOT) {
      let isKept = false;
      if (row === NO_ROW) {
        const { slot } = walk;
        walk.advance();
        row = index.lastUpTo(slot, revision);
        isKept = row !== NO_ROW && this.#takeKey(index, slot, row, revision);
      }
      if (row !== NO_ROW) {
        this.#entries[this.length++] = isKept ? row : ~row;
        this.#subMax = Math.max(this.#subMax, rows.sub(row));
        row = rows.previous(row);
      }
      budget.spend(KEY_COST);
      if (!budget.isSpent()) continue;
      walk.park();
      yield undefined;
    }
  }

  /** Counts a key whose last row up to the revision is `row`. Returns whether that record stays. */
  #takeKey({ rows }: KeyIndex, slot: number, row: number, revision: number): boolean {
    const isPut = !rows.isTombstone(row);
    if (!isPut || rows.previous(row) !== NO_ROW) this.#slots[this.#slotCount++] = slot;
    if (isPut) this.keptPuts++;
    else if (rows.main(row) === revision) this.keptTombstones++;
    else return false;
    return true;
  }

  /**
   * A stable radix sort by a number from 0 to `max`. Rows are seldom in the processor's cache, and
   * a sort by comparisons would read each of a million twenty times. A pass reads each row once,
   * in a short loop of its own, where the processor fetches several rows at a time.
   */
  *#sortBy(numberOf: (row: number) => number, max: number): Slices<void> {
    const digits = this.#digits;
    for (let unit = 1; unit <= max; unit *= RADIX) {
      const starts = new Int32Array(RADIX + 1);
      yield* eachBlock(this.length, 2 * COMPARE_COST, (first, end) => {
        for (let at = first; at < end; at++) {
          digits[at] = (numberOf(this.row(at)) / unit) & (RADIX - 1);
        }
        for (let at = first; at < end; at++) starts[digits[at]! + 1]!++;
      });
      for (let digit = 1; digit < RADIX; digit++) starts[digit]! += starts[digit - 1]!;
      const [from, to] = [this.#entries, this.#spare];
      yield* eachBlock(this.length, COMPARE_COST / 2, (first, end) => {
        for (let at = first; at < end; at++) to[starts[digits[at]!]!++] = from[at]!;
      });
      [this.#entries, this.#spare] = [to, from];
    }
  }
}

/** As `eachIndex`, but `visit` gets the numbers from `first` up to `end` at once. */
function eachBlock(
  count: number,
  cost: number,
  visit: (first: number, end: number) => void,
): Slices<void> {
  return eachIndex(Math.ceil(count / BLOCK), BLOCK * cost, (block) =>
    visit(block * BLOCK, Math.min(count, (block + 1) * BLOCK)),
  );
}

/** Calls `visit` with each number below `count`. A call takes about `cost` nanoseconds. */
export function* eachIndex(count: number, cost: number, visit: (at: number) => void): Slices<void> {
  const budget = new SliceBudget();
  for (let at = 0; at < count; at++) {
    visit(at);
    budget.spend(cost);
    if (budget.isSpent()) yield undefined;
  }
}
