/**
 * Builds the index from the records in two steps, so that the file can be read from front to back.
 * `loadRows` gives each record a row, in any order. `restore` then links the rows of each key in
 * the order of revisions, and reads no record.
 */
import {
  crc32c,
  inSlices,
  retry,
  retryIfMissed,
  SliceBudget,
  type Slices,
} from "../../common/base/index.ts";
import type { Db, PairListener } from "../bolt/index.ts";
import { type Compactions, SCHEDULED } from "./compaction/compaction.ts";
import { KeyIndex, tombstoneRow } from "./key-index/key-index.ts";
import { KeyValueReader } from "./records/key-value.ts";
import { RecordScan } from "./records/record-scan.ts";
import type { RecordCounter } from "./records/records-size.ts";
import {
  checkRevision,
  isTombstone,
  readMain,
  readSub,
  RevisionError,
  revisionKey,
} from "./records/revision.ts";
import { KEY_COST } from "./costs.ts";
import { StoreError } from "./records/errors.ts";
import type { StoreState } from "./store-state.ts";

/** Cost of reading a record and giving it a row. */
const LOAD_COST = 2000;
/** Cost of linking a row and counting it. Each byte of its key, which may be compared, adds 1. */
const LINK_COST = 1000;

/** Gives each record a row. Results in the rows, in the order of the records' keys. */
export function* loadRows(state: StoreState): Slices<Iterable<number>> {
  // A sweep needs no key of a branch. This search refuses a tree whose history no scan could read.
  yield* retry(() => state.records.cursor().seek(revisionKey(0, 0)));
  const load = loaderOf(state);
  let isMalformed = false;
  const rows = yield* state.records.sweep((key, record, place) => {
    try {
      if (!isMalformed) load(key, record, place);
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof RevisionError)) throw error;
      isMalformed = true;
    }
  });
  // A scan decides whether such a file is refused: like etcd, it passes over keys that sort before
  // all revisions. Otherwise it reports the first malformed record of the history.
  if (isMalformed) state.index = new KeyIndex();
  return rows === undefined || isMalformed ? yield* scanRows(state, load) : rows;
}

/** `loadRows` in the order of revisions, for records that are not swept. */
function* scanRows(state: StoreState, load: PairListener): Slices<Iterable<number>> {
  const scan = new RecordScan(state, 0, Number.MAX_SAFE_INTEGER);
  const budget = new SliceBudget();
  let newestMain = 0;
  yield* inSlices(() => {
    while (scan.next()) {
      load(scan.recordKey, scan.keyValue, scan.place);
      // Without this check, a cycle in a damaged tree would fill the memory with the same records.
      newestMain = checkedOrder(newestMain, scan.main);
      budget.spend(LOAD_COST + scan.keyValue.length / 2);
      if (budget.isSpent()) return false;
    }
    return true;
  });
  return numbersBelow(state.index.rows.count);
}

function* numbersBelow(end: number): Generator<number> {
  for (let number = 0; number < end; number++) yield number;
}

/** Each call of the result adds one row, or throws StoreError or RevisionError. */
function loaderOf(state: StoreState): PairListener {
  const pair = new KeyValueReader();
  return (key, record, place) => {
    const { index } = state;
    checkRevision(key);
    pair.read(record);
    const [main, sub, recordBytes] = [readMain(key), readSub(key), record.length];
    if (main < 1) throw new StoreError("there is a record from before the first revision");
    const checksum = crc32c(0, record);
    if (isTombstone(key)) {
      index.loadRow(pair.key, tombstoneRow({ main, sub, recordBytes, checksum }));
      return;
    }
    // `restore --bump-revision` leaves an empty record: a put of the empty key.
    const createRevision = recordBytes === 0 ? main : pair.createRevision;
    const version = recordBytes === 0 ? 1 : pair.version;
    if (version < 1) throw new StoreError(`the record of revision ${main}.${sub} has no version`);
    const row = { main, sub, createRevision, version, recordBytes, checksum, lease: pair.lease };
    index.rows.setPlace(index.loadRow(pair.key, row), recordBytes === 0 ? undefined : place);
  };
}

/** Returns `main`, unless it is below the revision of the record before it. */
function checkedOrder(before: number, main: number): number {
  if (main >= before) return main;
  throw new StoreError(`a record of revision ${main} follows one of ${before}`);
}

/**
 * Finishes the index from the result of `loadRows`, continues an unfinished compaction, and passes
 * each key that has a lease to `attach`.
 */
export function* restore(
  state: StoreState,
  compactions: Compactions,
  loaded: Iterable<number>,
  listeners: { attach: (key: Uint8Array, lease: bigint) => void; count: RecordCounter },
): Slices<void> {
  const { attach, count } = listeners;
  const { scheduled } = yield* compactions.restore();
  const leases = yield* linkRows(state.index, loaded, count);
  // Compaction may have removed the newest record, or is about to. The revision must not go back.
  const newest = Math.max(state.index.newestMain, state.compactedRevision, scheduled, 1);
  state.currentRevision = newest;
  compactions.resume(scheduled);
  const budget = new SliceBudget();
  for (const [slot, lease] of leases) {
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

/** Results in the leases of keys, by slot. */
function* linkRows(
  index: KeyIndex,
  loaded: Iterable<number>,
  count: RecordCounter,
): Slices<Map<number, bigint>> {
  const { keys, rows } = index;
  const leases = new Map<number, bigint>();
  const budget = new SliceBudget();
  for (const row of loaded) {
    const revision = checkedOrder(index.newestMain, rows.main(row));
    const bytes = rows.recordBytes(row);
    // As in `sizeOfRecord`, the stored version counts, which linking may replace.
    const newKeys = rows.version(row) === 1 && bytes > 0 ? 1 : 0;
    const slot = index.linkRow(row);
    const lease = rows.lease(row);
    if (lease !== 0n) leases.set(slot, lease);
    else if (leases.size > 0) leases.delete(slot);
    const size = { revision, records: 1, bytes, newKeys, newKeyBytes: newKeys * keys.length(slot) };
    const counting = retryIfMissed(() => void count(size, 1));
    if (counting !== undefined) yield* counting;
    budget.spend(LINK_COST + keys.length(slot));
    if (budget.isSpent()) yield;
  }
  return leases;
}
