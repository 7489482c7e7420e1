import { crc32c, inSlices, SliceBudget, type Slices } from "../../common/base/index.ts";
import type { Db } from "../bolt/index.ts";
import { type Compactions, SCHEDULED } from "./compaction/compaction.ts";
import { RecordScan } from "./records/record-scan.ts";
import type { RecordCounter, RecordsSize } from "./records/records-size.ts";
import { readMain } from "./records/revision.ts";
import { KEY_COST } from "./costs.ts";
import { StoreError } from "./records/errors.ts";
import type { StoreState } from "./store-state.ts";

/** Cost of reading a record and adding it to the index. */
const RESTORE_COST = 2000;

/**
 * Builds the index from the records, continues an unfinished compaction, and passes each key that
 * has a lease to `attach`.
 */
export function* restore(
  state: StoreState,
  compactions: Compactions,
  attach: (key: Uint8Array, lease: bigint) => void,
  count: RecordCounter,
): Slices<void> {
  const { scheduled } = yield* compactions.restore();
  const restoring = new Restore(state, count);
  yield* inSlices(() => restoring.step());
  // Compaction may have removed the newest record, or is about to. The revision must not go back.
  const newest = Math.max(restoring.newestMain, state.compactedRevision, scheduled, 1);
  state.currentRevision = newest;
  compactions.resume(scheduled);
  const budget = new SliceBudget();
  for (const [slot, lease] of restoring.leases) {
    attach(state.index.keys.key(slot), lease);
    budget.spend(KEY_COST);
    if (budget.isSpent()) yield undefined;
  }
}

/** The revision that `restore` would find in a page file, without the index. Throws PageMiss. */
export function storedRevisionOf(db: Db): number {
  const cursor = db.bucket("key").cursor();
  const scheduled = db.bucket("meta").get(SCHEDULED);
  return Math.max(cursor.last() ? readMain(cursor.key) : 1, scheduled ? readMain(scheduled) : 1);
}

class Restore {
  readonly #state: StoreState;
  readonly #records: RecordScan;
  readonly #budget = new SliceBudget();
  readonly #count: RecordCounter;
  /** The record that is in the index, and whose count has missed a page. */
  #uncounted: RecordsSize | undefined;
  /** The leases of keys, by slot. */
  readonly leases = new Map<number, bigint>();
  newestMain = 0;

  constructor(state: StoreState, count: RecordCounter) {
    this.#state = state;
    this.#count = count;
    this.#records = new RecordScan(state, 0, Number.MAX_SAFE_INTEGER);
  }

  step(): boolean {
    this.#countLast();
    while (this.#records.next()) {
      this.#take(this.#records);
      this.#budget.spend(RESTORE_COST + this.#records.keyValue.length / 2);
      this.#uncounted = this.#records.size;
      this.#countLast();
      if (this.#budget.isSpent()) return false;
    }
    return true;
  }

  #countLast(): void {
    if (this.#uncounted !== undefined) this.#count(this.#uncounted, 1);
    this.#uncounted = undefined;
  }

  #take(record: RecordScan): void {
    const { index } = this.#state;
    const { key, main, sub } = record;
    if (main < 1) throw new StoreError("there is a record from before the first revision");
    // Without this check, a cycle in a damaged tree would fill the memory with the same records.
    if (main < this.newestMain) {
      throw new StoreError(`a record of revision ${main} follows one of ${this.newestMain}`);
    }
    this.newestMain = main;
    const recordBytes = record.keyValue.length;
    const checksum = crc32c(0, record.keyValue);
    if (record.tombstone) {
      this.leases.delete(index.restoreTombstone(key, { main, sub, recordBytes, checksum }));
      return;
    }
    const { createRevision, version, lease } = record.pair;
    if (recordBytes === 0) {
      // `restore --bump-revision` leaves an empty record: a put of the empty key.
      index.restorePut(key, { main, sub, createRevision: main, version: 1, recordBytes, checksum });
      return;
    }
    if (version < 1) throw new StoreError(`the record of revision ${main}.${sub} has no version`);
    const slot = index.restorePut(key, {
      main,
      sub,
      createRevision,
      version,
      recordBytes,
      checksum,
      lease,
    });
    index.rows.setPlace(index.keys.newest(slot), record.place);
    if (lease !== 0n) this.leases.set(slot, lease);
    else if (this.leases.size > 0) this.leases.delete(slot);
  }
}
