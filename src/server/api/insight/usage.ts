import { compareRegions, copyBytes, Heap, type Slices } from "../../../common/base/index.ts";
import { type api, prefixRange } from "../../../wire/proto/index.ts";
import type { Store, Usage } from "../../../storage/mvcc/index.ts";
import { prefixEnd } from "./prefix-table.ts";

/** Rows of a report. */
const ROWS_MAX = 100;

export type UsageReport = Omit<api.UsageResponse, "header">;

/**
 * Counts the keys under `prefix`, in a row for each folder that is `depth` segments below it. The
 * figures are exact, and the memory is bounded, since the keys of a folder follow one another: a
 * row is complete, and can be dropped, as soon as the walk has left its folder.
 */
export function* usageByPrefix(
  store: Store,
  prefix: Uint8Array,
  depth: number,
): Slices<UsageReport> {
  const total = rowFor(prefix);
  const largest = new Heap<api.PrefixUsage>((a, b) => a.storedBytes < b.storedBytes);
  /** The rows whose folders hold the current key, outermost first. */
  const open: api.PrefixUsage[] = [];
  const close = (): void => {
    const row = open.pop()!;
    total.keys += row.keys;
    total.currentBytes += row.currentBytes;
    total.storedBytes += row.storedBytes;
    if (row.storedBytes > 0) largest.push(row);
    if (largest.size > ROWS_MAX) largest.pop();
  };
  const rowOf = (key: Uint8Array): Usage => {
    const length = prefixEnd(key, prefix.length, depth);
    while (open.length > 0 && !holds(open.at(-1)!, key, length)) close();
    if (open.at(-1)?.prefix.length !== length)
      open.push(rowFor(copyBytes(key.subarray(0, length))));
    return open.at(-1)!;
  };
  const { key, rangeEnd } = prefixRange(prefix);
  yield* store.measureUsage(key, rangeEnd, rowOf);
  while (open.length > 0) close();
  const rows = Array.from({ length: largest.size }, () => largest.pop()!);
  return { rows: rows.toReversed(), total };
}

function rowFor(prefix: Uint8Array): api.PrefixUsage {
  return { prefix, keys: 0, currentBytes: 0, storedBytes: 0 };
}

/** Whether the row's prefix begins the first `length` bytes of the key. */
function holds({ prefix }: api.PrefixUsage, key: Uint8Array, length: number): boolean {
  const end = prefix.length;
  return end <= length && compareRegions(prefix, 0, end, key, 0, end) === 0;
}
