import { compareBytes, keyAfter } from "../../common/base/index.ts";
import { isOpenEnd, type KeyRange } from "../../wire/proto/index.ts";
import {
  endsBefore,
  type Interval,
  type PermissionTree,
  reaches,
  treeOf,
} from "./inverted-ranges.ts";

/** The union of key ranges. Ranges that touch or overlap count as one. */
export class KeyRanges {
  readonly #given: readonly Interval[];
  /** In ascending order, with a gap between any two. */
  readonly #intervals: { start: Uint8Array; end: Uint8Array | undefined }[] = [];
  #tree: PermissionTree | undefined;

  constructor(ranges: readonly KeyRange[]) {
    this.#given = ranges.map((range) => ({ start: range.key, end: endOf(range) }));
    for (const { start, end } of this.#given.toSorted((a, b) => compareBytes(a.start, b.start))) {
      const last = this.#intervals.at(-1);
      if (last === undefined || endsBefore(last, start)) this.#intervals.push({ start, end });
      else if (endsBefore(last, end)) last.end = end;
    }
  }

  /**
   * Whether the union has all keys of the range. An empty `rangeEnd` means `key` alone, and one
   * zero byte all keys from `key` on. A range whose end is not above its key is decided as in etcd,
   * by the search in `inverted-ranges.ts`.
   */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const interval = this.#lastFrom(key);
    if (interval === undefined) return false;
    const { end } = interval;
    if (rangeEnd === undefined || rangeEnd.length === 0)
      return end === undefined || compareBytes(key, end) < 0;
    if (isOpenEnd(rangeEnd)) return end === undefined;
    if (compareBytes(key, rangeEnd) < 0) return !endsBefore(interval, rangeEnd);
    this.#tree ??= treeOf(this.#given);
    return reaches(this.#tree, key, rangeEnd);
  }

  /** The last interval that starts at `key` or before. */
  #lastFrom(key: Uint8Array): Interval | undefined {
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#intervals[middle]!.start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? undefined : this.#intervals[low - 1];
  }
}

/** Whether a permission may have this range: the range needs a key, and must not be empty. */
export function isValidRange(range: KeyRange): boolean {
  const end = endOf(range);
  return range.key.length > 0 && (end === undefined || compareBytes(range.key, end) < 0);
}

function endOf({ key, rangeEnd }: KeyRange): Uint8Array | undefined {
  if (rangeEnd === undefined || rangeEnd.length === 0) return keyAfter(key);
  return isOpenEnd(rangeEnd) ? undefined : rangeEnd;
}
