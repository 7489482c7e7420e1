/** Where the rows of a changed node are divided into pages. */
import { ELEMENT_BYTES, PAGE_HEADER_BYTES } from "./page.ts";
import { LARGE_VALUE_BYTES } from "./places.ts";
import { type Rows } from "./rows.ts";

/**
 * How leaves are filled.
 *
 * - `split`: as in bbolt, up to the bucket's `fillPercent`, which leaves room for more keys.
 * - `appended`: for keys that only come at the end. Leaves are full, but short enough that adding a
 *   key to the last one is cheap.
 * - `tight`: as full as possible, for leaves that are not expected to change soon.
 */
export type Packing = "split" | "appended" | "tight";

/**
 * A leaf with large values takes rows until at most this share of its pages is empty. Less than a
 * page is ever empty, so 8 or 16 pages are always enough.
 */
export const EMPTY_SHARE_MAX = { appended: 1 / 8, tight: 1 / 16 } as const;
/**
 * The fewest entries of a branch. So every level has at most half as many pages as the one below.
 */
const ROWS_MIN = 2;
/**
 * Unless leaves are `tight`, values from this length on get a leaf of their own, which wastes at
 * most a sixteenth of its 4 KiB pages.
 */
const LONG_VALUE_BYTES = 64 * 1024;

/** Rows that are being divided. Branches are always `split`. */
export interface Division {
  readonly rows: Rows;
  readonly isLeaf: boolean;
  readonly packing: Packing;
  readonly pageSize: number;
  /** How far `split` fills a page. */
  readonly fillBytes: number;
}

/**
 * The row at which the page that begins with row `from` ends, exclusive. `remainingBytes` is the
 * size that all rows from there on would have as one page.
 */
export function pageEnd(division: Division, from: number, remainingBytes: number): number {
  const { rows, isLeaf, packing, pageSize } = division;
  if (remainingBytes < pageSize) return rows.count;
  if (packing === "tight") return fullEnd(division, from, EMPTY_SHARE_MAX.tight);
  const end =
    packing === "appended"
      ? fullEnd(division, from, EMPTY_SHARE_MAX.appended)
      : splitEnd(division, from);
  return isLeaf ? beforeLongValue(rows, from, end) : end;
}

/**
 * As in bbolt, the page takes the rows that fit into `fillBytes`, but at least `ROWS_MIN`, and
 * leaves enough rows for another page.
 */
function splitEnd({ rows, isLeaf, fillBytes }: Division, from: number): number {
  if (rows.count - from <= 2 * ROWS_MIN) return rows.count;
  const end = rows.count - ROWS_MIN;
  let bytes = PAGE_HEADER_BYTES;
  for (let row = from; row < end; row++) {
    const size = ELEMENT_BYTES + rows.keyBytes(row) + (isLeaf ? rows.valueBytes(row) : 0);
    if (row - from >= ROWS_MIN && bytes + size > fillBytes) return row;
    bytes += size;
  }
  return end - 1;
}

/**
 * The leaf ends before the first row that needs another page. With large values it goes on until
 * its pages are nearly full: bbolt would give two values of 4 KiB three pages. A row of more than
 * half a page counts as large too, whatever its value, since it would otherwise stay alone.
 */
function fullEnd({ rows, pageSize }: Division, from: number, emptyShareMax: number): number {
  let bytes = PAGE_HEADER_BYTES;
  let hasLarge = false;
  for (let row = from; row < rows.count; row++) {
    const size = ELEMENT_BYTES + rows.keyBytes(row) + rows.valueBytes(row);
    const capacity = pageSize * Math.ceil(bytes / pageSize);
    hasLarge ||= rows.valueBytes(row) >= LARGE_VALUE_BYTES;
    hasLarge ||= PAGE_HEADER_BYTES + 2 * size > pageSize;
    const mayEnd = row > from && (!hasLarge || capacity - bytes <= emptyShareMax * capacity);
    if (mayEnd && bytes + size > capacity) return row;
    bytes += size;
  }
  return rows.count;
}

/**
 * Ends a leaf early, so that a long value gets a leaf of its own. bbolt puts two to four long
 * values into a leaf, and all of them would be read to get one, and written again to add one.
 */
function beforeLongValue(rows: Rows, from: number, to: number): number {
  for (let row = from; row < to; row++) {
    if (rows.valueBytes(row) >= LONG_VALUE_BYTES) return Math.max(row, from + 1);
  }
  return to;
}
