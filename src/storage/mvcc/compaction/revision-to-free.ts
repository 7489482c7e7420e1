import { EMPTY_BYTES, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { KEY_COST } from "../costs.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { KeyWalk } from "../key-index/key-walk.ts";
import { NO_ROW } from "../key-index/row-slab.ts";
import { storedBytes } from "../records/records-size.ts";
import type { StoreState } from "../store-state.ts";

/** Revisions are grouped by the logarithm of their age. A group spans about 1 % of that age. */
const GROUPS_PER_DOUBLING = 64;
const GROUPS = 54 * GROUPS_PER_DOUBLING;

/**
 * About the lowest revision whose compaction removes `bytes` of history, or else all the history
 * that a compaction at `revisionMax` would. Undefined if that is nothing, or if a compaction was
 * scheduled meanwhile. No compaction may be pending at the start, since only compactions move rows.
 * It reads no page.
 */
export function* revisionToFree(
  state: StoreState,
  { bytes, revisionMax }: { readonly bytes: number; readonly revisionMax: number },
): Slices<number | undefined> {
  const { index, currentRevision, compactedRevision } = state;
  const { rows } = index;
  // For each group: the bytes that compacting it removes, and the revision that removes them all.
  const [removed, revisions] = [new Float64Array(GROUPS), new Float64Array(GROUPS)];
  const add = (row: number, revision: number): void => {
    if (revision > revisionMax) return;
    const group = Math.floor(GROUPS_PER_DOUBLING * Math.log2(1 + currentRevision - revision));
    removed[group]! += storedBytes(rows.recordBytes(row));
    revisions[group] = Math.max(revisions[group]!, revision);
  };
  const walk = new KeyWalk(index, { from: EMPTY_BYTES, to: undefined });
  const budget = new SliceBudget();
  // One key may have more rows than fit into a slice, so a step takes either a key or a row.
  let row = NO_ROW;
  while (row !== NO_ROW || walk.slot !== NO_SLOT) {
    if (row === NO_ROW) {
      row = index.lastUpTo(walk.slot, currentRevision);
      walk.advance();
    } else {
      // A put can go at the revision of its successor, and a tombstone after its own.
      const main = rows.main(row);
      if (rows.isTombstone(row)) add(row, main + 1);
      row = rows.previous(row);
      if (row !== NO_ROW && !rows.isTombstone(row)) add(row, main);
    }
    budget.spend(KEY_COST);
    if (!budget.isSpent()) continue;
    walk.park();
    yield undefined;
    if (state.compactedRevision !== compactedRevision) return undefined;
  }
  let revision = compactedRevision;
  for (let group = GROUPS - 1, total = 0; group >= 0 && total < bytes; group--) {
    total += removed[group]!;
    revision = Math.max(revision, revisions[group]!);
  }
  return revision > Math.max(0, compactedRevision) ? revision : undefined;
}
