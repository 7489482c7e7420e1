/**
 * A delete is one transaction, and its tombstones stay in memory until it ends. A member that dies
 * of that would die again at each start, when it applies the same entry. So a delete that cannot
 * fit is refused before it goes into the log.
 */
import { deeper, SliceBudget, type Slices } from "../../../common/base/index.ts";
import type { DeleteRangeRequest, TxnRequest } from "../../../wire/proto/index.ts";
import type { Store } from "../../../storage/mvcc/index.ts";
import type { MemoryPort } from "../context.ts";

/** A tombstone in the index, the list of changes, the open transaction and its page. */
const TOMBSTONE_BYTES = 256;
/** So many keys may always be deleted: that is the way out when memory is scarce. */
const FEW_KEYS = 4096;
/** To count the keys of one range. */
const COUNT_NANOSECONDS = 2000;

type Keys = Pick<Store, "count" | "keyCount">;

export function deleteFits(request: DeleteRangeRequest, store: Keys, memory: MemoryPort): boolean {
  return !memory.hasHardLimit || fits(store.count(request.key, request.rangeEnd), memory);
}

export function* deletesFit(request: TxnRequest, store: Keys, memory: MemoryPort): Slices<boolean> {
  const count = yield* countDeleted(request, store, new SliceBudget());
  return fits(Math.min(count, store.keyCount), memory);
}

function fits(count: number, memory: MemoryPort): boolean {
  return count <= FEW_KEYS || memory.survives(count * TOMBSTONE_BYTES);
}

/** Counts for the branch that deletes more, whichever will run. */
function* countDeleted(request: TxnRequest, store: Keys, budget: SliceBudget): Slices<number> {
  let most = 0;
  for (const branch of [request.success, request.failure]) {
    let count = 0;
    for (const op of branch) {
      if (op.kind === "delete") count += store.count(op.delete.key, op.delete.rangeEnd);
      else if (op.kind === "txn") count += yield* deeper(countDeleted(op.txn, store, budget));
      budget.spend(COUNT_NANOSECONDS);
      if (budget.isSpent()) yield;
    }
    most = Math.max(most, count);
  }
  return most;
}
