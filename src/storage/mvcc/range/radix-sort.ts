import { SliceBudget, type Slices } from "../../../common/base/index.ts";

const RADIX = 256;
/** The budget is checked after this many items. */
const BLOCK_ITEMS = 4096;
/** The cost of counting or moving an item, in nanoseconds. */
const ITEM_COST = 20;

/** An integer for each item, from 0 to `max`, which is below 2^53. */
export interface Column {
  readonly values: Float64Array;
  readonly max: number;
}

/**
 * A stable sort in slices, for items whose order is given by integers. Unlike `MergeSort` it
 * compares nothing: it moves each item once for each byte of these integers.
 */
export class RadixSort {
  #items: Int32Array;
  #target: Int32Array;
  /** For each digit, first how many items have it, and then where the next of them goes. */
  readonly #places = new Int32Array(RADIX);
  readonly #budget = new SliceBudget();
  readonly #work: Slices<void>;

  /** Sorts the numbers below `length` by the first column, and its ties by the next ones. */
  constructor(length: number, columns: readonly Column[]) {
    this.#items = new Int32Array(length);
    this.#target = new Int32Array(length);
    for (let i = 0; i < length; i++) this.#items[i] = i;
    this.#work = this.#sort(columns);
  }

  /** The numbers: sorted when `step` has returned true. */
  get items(): Int32Array {
    return this.#items;
  }

  step(): boolean {
    return this.#work.next().done === true;
  }

  *#sort(columns: readonly Column[]): Slices<void> {
    for (const { values, max } of columns.toReversed()) {
      for (let unit = 1; unit <= max; unit *= RADIX) yield* this.#sortByDigit(values, unit);
    }
  }

  *#sortByDigit(values: Float64Array, unit: number): Slices<void> {
    const [items, target, places] = [this.#items, this.#target, this.#places.fill(0)];
    yield* this.#inBlocks((from, to) => {
      for (let i = from; i < to; i++) places[digitOf(values[i]!, unit)]!++;
    });
    for (let digit = RADIX - 1, end = items.length; digit >= 0; digit--) {
      end -= places[digit]!;
      places[digit] = end;
    }
    yield* this.#inBlocks((from, to) => {
      for (let i = from; i < to; i++) {
        const item = items[i]!;
        target[places[digitOf(values[item]!, unit)]!++] = item;
      }
    });
    [this.#items, this.#target] = [target, items];
  }

  *#inBlocks(visit: (from: number, to: number) => void): Slices<void> {
    const { length } = this.#items;
    for (let from = 0; from < length; from += BLOCK_ITEMS) {
      const to = Math.min(length, from + BLOCK_ITEMS);
      visit(from, to);
      this.#budget.spend((to - from) * ITEM_COST);
      if (this.#budget.isSpent()) yield;
    }
  }
}

/** A division and not a shift, since the value may have more than 32 bits. */
function digitOf(value: number, unit: number): number {
  return (value / unit) & (RADIX - 1);
}
