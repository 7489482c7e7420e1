import {
  compareBytes,
  EMPTY_BYTES,
  inSlices,
  SliceBudget,
  type Slices,
} from "../../../common/base/index.ts";
import { COMPARE_RESULT, COMPARE_TARGET, type Compare } from "../../../wire/proto/index.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { decodeKeyValue, type KeyValue } from "../records/key-value.ts";
import { KeyWalk, keyRange } from "../key-index/key-walk.ts";
import { NO_ROW } from "../key-index/row-slab.ts";
import { KEY_COST, RECORD_COST } from "../costs.ts";
import type { StoreState } from "../store-state.ts";

/**
 * The protobuf field of `Compare` that holds the operand for target 0. The operand for target n is
 * in the field `FIRST_UNION_FIELD + n`.
 */
const FIRST_UNION_FIELD = 4;

/**
 * Whether a txn's compare holds for every key of its range at a revision. If the range has no key,
 * a compare of values is false, and any other compare takes the property as 0.
 */
export function* compareHolds(
  state: StoreState,
  compare: Compare,
  revision: number,
): Slices<boolean> {
  const pin = state.pin(revision);
  try {
    const check = new CompareCheck(state, compare, revision);
    yield* inSlices(() => check.step());
    return check.holds;
  } finally {
    state.unpin(pin);
  }
}

class CompareCheck {
  readonly #state: StoreState;
  readonly #compare: Compare;
  readonly #revision: number;
  readonly #walk: KeyWalk;
  readonly #budget = new SliceBudget();
  /** The operands. An operand of another type than the compare's target counts as zero or empty. */
  readonly #number: number;
  readonly #value: Uint8Array;
  readonly #lease: bigint;
  #hasFound = false;
  holds = true;

  constructor(state: StoreState, compare: Compare, revision: number) {
    const hasOperand = compare.unionField === compare.target + FIRST_UNION_FIELD;
    this.#state = state;
    this.#compare = compare;
    this.#revision = revision;
    this.#walk = new KeyWalk(state.index, keyRange(compare.key, compare.rangeEnd), { revision });
    this.#number = hasOperand ? compare.number : 0;
    this.#value = hasOperand ? compare.value : EMPTY_BYTES;
    this.#lease = hasOperand ? compare.lease : 0n;
  }

  step(): boolean {
    try {
      return this.#walkOn();
    } finally {
      this.#walk.park();
    }
  }

  #walkOn(): boolean {
    for (; this.#walk.slot !== NO_SLOT; this.#walk.advance()) {
      if (this.#budget.isSpent()) return false;
      this.#budget.spend(KEY_COST);
      const row = this.#state.index.rowAt(this.#walk.slot, this.#revision);
      if (row === NO_ROW) continue;
      this.holds = this.#judge(row);
      this.#hasFound = true;
      if (!this.holds) return true;
    }
    // When no key is found, a comparison of values is false. The other properties count as 0.
    const comparesValue = this.#compare.target === COMPARE_TARGET.value;
    if (!this.#hasFound) this.holds = !comparesValue && this.#judge(NO_ROW);
    return true;
  }

  #judge(row: number): boolean {
    const order = this.#order(row);
    switch (this.#compare.result) {
      case COMPARE_RESULT.equal:
        return order === 0;
      case COMPARE_RESULT.greater:
        return order > 0;
      case COMPARE_RESULT.less:
        return order < 0;
      case COMPARE_RESULT.notEqual:
        return order !== 0;
      default:
        return true;
    }
  }

  /** The order of the key's property and the operand. An unknown target compares equal. */
  #order(row: number): number {
    const { rows } = this.#state.index;
    const exists = row !== NO_ROW;
    switch (this.#compare.target) {
      case COMPARE_TARGET.version:
        return (exists ? rows.version(row) : 0) - this.#number;
      case COMPARE_TARGET.create:
        return (exists ? rows.createRevision(row) : 0) - this.#number;
      case COMPARE_TARGET.mod:
        return (exists ? rows.main(row) : 0) - this.#number;
      case COMPARE_TARGET.value:
        return compareBytes(this.#read(row).value, this.#value);
      case COMPARE_TARGET.lease:
        return orderOf(exists ? this.#read(row).lease : 0n, this.#lease);
      default:
        return 0;
    }
  }

  #read(row: number): KeyValue {
    this.#budget.spend(RECORD_COST);
    return decodeKeyValue(this.#state.record(row));
  }
}

function orderOf(a: bigint, b: bigint): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
