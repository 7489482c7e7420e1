import { SliceBudget } from "../../../common/base/index.ts";
import { COMPARE_COST } from "../costs.ts";

/**
 * A stable sort in slices: each `step()` sorts for about a millisecond. It merges sorted runs that
 * double in length.
 */
export class MergeSort {
  #items: Int32Array;
  #target: Int32Array;
  readonly #compare: (a: number, b: number) => number;
  readonly #budget = new SliceBudget();
  /** Length of the sorted runs. */
  #width = 1;
  /** Where the two runs being merged begin, and how many items are taken from each. */
  #from = 0;
  #left = 0;
  #right = 0;

  /** Sorts the numbers below `length`. `compare` must not change its answers meanwhile. */
  constructor(length: number, compare: (a: number, b: number) => number) {
    this.#items = new Int32Array(length);
    this.#target = new Int32Array(length);
    this.#compare = compare;
    for (let i = 0; i < length; i++) this.#items[i] = i;
  }

  /** The numbers: sorted when `step` has returned true. */
  get items(): Int32Array {
    return this.#items;
  }

  step(): boolean {
    const length = this.#items.length;
    while (this.#width < length) {
      while (this.#from < length) {
        if (!this.#merge(length)) return false;
      }
      [this.#items, this.#target] = [this.#target, this.#items];
      this.#from = 0;
      this.#width *= 2;
    }
    return true;
  }

  /** Merges the two runs at `from`. Returns false when the slice ends before. */
  #merge(length: number): boolean {
    const leftLength = Math.min(this.#width, length - this.#from);
    const rightLength = Math.min(this.#width, length - this.#from - leftLength);
    const rightFrom = this.#from + leftLength;
    while (this.#left < leftLength || this.#right < rightLength) {
      if (this.#budget.isSpent()) return false;
      this.#budget.spend(COMPARE_COST);
      const at = this.#from + this.#left + this.#right;
      const takesLeft =
        this.#right === rightLength ||
        (this.#left < leftLength &&
          this.#compare(
            this.#items[this.#from + this.#left]!,
            this.#items[rightFrom + this.#right]!,
          ) <= 0);
      this.#target[at] = takesLeft
        ? this.#items[this.#from + this.#left++]!
        : this.#items[rightFrom + this.#right++]!;
    }
    this.#from = rightFrom + rightLength;
    this.#left = 0;
    this.#right = 0;
    return true;
  }
}
