import { EMPTY_BYTES, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { KEY_COST } from "../costs.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { KeyWalk } from "../key-index/key-walk.ts";
import type { StoreState } from "../store-state.ts";

/**
 * Copies all keys of the index into new chunks, and gives the old chunks back to the system once
 * the unfinished reads have ended. It is for after a compaction that has removed most keys.
 */
export function* packKeys(state: StoreState): Slices<void> {
  const { index } = state;
  const { keys } = index;
  const release = keys.retireChunks();
  const budget = new SliceBudget();
  const walk = new KeyWalk(index, { from: EMPTY_BYTES, to: undefined });
  while (walk.slot !== NO_SLOT) {
    budget.spend(KEY_COST + keys.key(walk.slot).length);
    if (keys.isRetired(walk.slot)) index.tree.replace(walk.cursor, keys.copy(walk.slot));
    walk.advance();
    if (!budget.isSpent()) continue;
    walk.park();
    yield undefined;
  }
  // The liveness log and unfinished reads still refer to the old slots.
  index.log.clear();
  state.afterReads(release);
}
