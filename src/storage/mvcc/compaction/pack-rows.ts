import { EMPTY_BYTES, SliceBudget, type Slices } from "../../../common/base/index.ts";
import { KEY_COST } from "../costs.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { KeyWalk } from "../key-index/key-walk.ts";
import { NO_ROW } from "../key-index/row-slab.ts";
import type { StoreState } from "../store-state.ts";

/**
 * Copies all rows of the index into new chunks, and gives the old chunks back to the system. A
 * compaction alone only makes rows reusable for later puts and returns no memory, so a member whose
 * history has filled its memory would go on refusing requests. Writes and reads may run between the
 * slices, compactions may not.
 */
export function* packRows(state: StoreState): Slices<void> {
  const { index } = state;
  const release = index.rows.retireChunks();
  const budget = new SliceBudget();
  const walk = new KeyWalk(index, { from: EMPTY_BYTES, to: undefined });
  let copied = NO_SLOT;
  while (walk.slot !== NO_SLOT) {
    if (walk.slot === copied) {
      walk.advance();
      continue;
    }
    copied = walk.slot;
    for (const _ of copyChain(index, copied)) {
      budget.spend(KEY_COST);
      if (!budget.isSpent()) continue;
      walk.park();
      yield undefined;
    }
  }
  // Unfinished reads hold numbers of old rows.
  state.afterReads(release);
}

/** Gives a key a copy of its rows. Yields for each row, since a key may have millions. */
function* copyChain({ keys, rows }: KeyIndex, slot: number): Generator<void> {
  let [newest, oldest, lastCopied] = [NO_ROW, NO_ROW, NO_ROW];
  // The key may get more rows while the earlier ones are copied.
  while (lastCopied !== keys.newest(slot)) {
    const pending: number[] = [];
    for (let row = keys.newest(slot); row !== lastCopied; row = rows.previous(row)) {
      pending.push(row);
      yield;
    }
    while (pending.length > 0) {
      lastCopied = pending.pop()!;
      newest = rows.add(rows.content(lastCopied), newest, oldest);
      rows.setPlace(newest, rows.place(lastCopied));
      if (oldest === NO_ROW) oldest = newest;
      yield;
    }
  }
  keys.setNewest(slot, newest);
  keys.setOldest(slot, oldest);
}
