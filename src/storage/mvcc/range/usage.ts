import {
  copyBytes,
  equalBytes,
  inSlices,
  SliceBudget,
  type Slices,
} from "../../../common/base/index.ts";
import { KEY_COST } from "../costs.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { type KeyRange, KeyWalk } from "../key-index/key-walk.ts";
import { NO_ROW } from "../key-index/row-slab.ts";
import type { StoreState } from "../store-state.ts";

/** Nanoseconds for one key. Its bytes and its newest row are seldom in the processor's cache. */
const MEASURE_COST = 1500;

/** What keys take of the store. Bytes are those of the records of puts, each with its key. */
export interface Usage {
  /** Keys that exist. */
  keys: number;
  /** The bytes of their current revisions. */
  currentBytes: number;
  /** The bytes of all revisions that are not compacted, also of deleted keys. */
  storedBytes: number;
}

/**
 * Adds the usage of each key in the range to `usageOf(key)`, which is called in the order of the
 * keys, with a view. The figures are those of the revision at the first slice, or lower if a
 * compaction passes that revision meanwhile. It reads no page.
 */
export function* measureUsage(
  { index, currentRevision, compactedRevision }: StoreState,
  range: KeyRange,
  usageOf: (key: Uint8Array) => Usage,
): Slices<void> {
  const { keys, rows } = index;
  const walk = new KeyWalk(index, range);
  const budget = new SliceBudget();
  // One key may have more revisions than fit into a slice. Rows and keys move between slices, so
  // the next slice finds its place by the key and the revision of the last row that was counted.
  let last: { key: Uint8Array; main: number; sub: number } | undefined;

  /** Returns false if the slice has ended before the key's oldest row. */
  const measureKey = (slot: number): boolean => {
    const key = keys.key(slot);
    const usage = usageOf(key);
    const from = last !== undefined && equalBytes(last.key, key) ? last : undefined;
    let row = index.rowBefore(slot, from?.main ?? currentRevision + 1, from?.sub ?? 0);
    last = undefined;
    if (from === undefined && row !== NO_ROW && !rows.isTombstone(row)) {
      usage.keys++;
      usage.currentBytes += rows.recordBytes(row);
    }
    for (; row !== NO_ROW; row = rows.previous(row)) {
      if (!rows.isTombstone(row)) usage.storedBytes += rows.recordBytes(row);
      // The older rows are compacted, although the compaction may not have removed them yet.
      if (rows.main(row) <= compactedRevision) break;
      budget.spend(KEY_COST);
      if (!budget.isSpent()) continue;
      last = { key: copyBytes(key), main: rows.main(row), sub: rows.sub(row) };
      return false;
    }
    return true;
  };

  yield* inSlices(() => {
    for (; walk.slot !== NO_SLOT; walk.advance()) {
      if (budget.isSpent() || !measureKey(walk.slot)) {
        walk.park();
        return false;
      }
      // The cost comes after the work, so that even the shortest slice makes progress.
      budget.spend(MEASURE_COST);
    }
    return true;
  });
}
