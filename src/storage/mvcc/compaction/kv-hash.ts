import {
  bytesToKey,
  combineCrc32c,
  crc32c,
  inSlices,
  SliceBudget,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import type { RowSlab } from "../key-index/row-slab.ts";
import { countAt } from "../range/count.ts";
import { RecordScan } from "../records/record-scan.ts";
import { KEY_COST, SCAN_COST } from "../costs.ts";
import type { RevisionRefusal, StoreState } from "../store-state.ts";
import { eachIndex, type HistoryRows } from "./history-rows.ts";
import { recordKey } from "./record-keys.ts";

/** Members compare these hashes to find out whether their stores are equal. */
export interface KvHash {
  readonly hash: number;
  /** The compacted revision when the hash was made; -1 without one. */
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/** The hash begins with the name of the bucket. Then each record adds its key and its value. */
const BUCKET_NAME = textToBytes("key");

/**
 * Whether the hash covers a record. `isKept` says whether a compaction at the hash's revision would
 * keep it, which matters only up to the compacted revision.
 */
function isHashed(
  { main, tombstone }: Pick<RecordScan, "main" | "tombstone">,
  compactRevision: number,
  isKept: () => boolean,
): boolean {
  // A tombstone exactly at the compacted revision is left out of the hash, because older releases
  // of etcd remove it and newer ones keep it.
  return main > compactRevision || (!(tombstone && main === compactRevision) && isKept());
}

/** The hash that a compaction makes, from the lengths and checksums that the index has. */
export function* hashOfRows(
  rows: RowSlab,
  history: HistoryRows,
  compactRevision: number,
): Slices<number> {
  // If the compaction keeps no record, all records count, as in etcd.
  const keepsNone = history.keptPuts + history.keptTombstones === 0;
  let hash = crc32c(0, BUCKET_NAME);
  yield* eachIndex(history.length, KEY_COST, (at) => {
    const row = history.row(at);
    const record = { main: rows.main(row), tombstone: rows.isTombstone(row) };
    if (!isHashed(record, compactRevision, () => keepsNone || history.isKept(at))) return;
    const key = recordKey(record.main, rows.sub(row), record.tombstone);
    hash = combineCrc32c(crc32c(hash, key), rows.checksum(row), rows.recordBytes(row));
  });
  return hash;
}

/**
 * The hash of the store at `revision`; 0 means the current one. A negative revision is before all
 * records. Compactions that are scheduled meanwhile wait until the hash is made.
 */
export function* hashAt(state: StoreState, asked: number): Slices<KvHash | RevisionRefusal> {
  const { compactedRevision, currentRevision, index } = state;
  if (asked > currentRevision) return "futureRev";
  if (asked > 0 && asked < compactedRevision) return "compacted";
  const revision = asked === 0 ? currentRevision : asked;
  const pin = state.pin(compactedRevision);
  try {
    const live = yield* countAt(state, { from: new Uint8Array(0), to: undefined }, revision);
    const recreated = yield* recreatedAt(state, revision);
    const isKept = ({ key, main, sub }: RecordScan) =>
      index.isCurrentAt(revision, key, main, sub) && !recreated.has(bytesToKey(key));
    // When no key exists, all stored records count, as in etcd. Those that an unfinished compaction
    // is going to remove are left out, because the hash must not depend on its progress.
    const isThere = ({ key, main, sub }: RecordScan) =>
      index.isCurrentAt(compactedRevision, key, main, sub);
    const counts = live > recreated.size ? isKept : isThere;
    let hash = crc32c(0, BUCKET_NAME);
    yield* eachRecord(new RecordScan(state, 0, revision), (record) => {
      if (!isHashed(record, compactedRevision, () => counts(record))) return;
      hash = crc32c(crc32c(hash, record.recordKey), record.keyValue);
    });
    return { hash, compactRevision: compactedRevision, hashRevision: revision };
  } finally {
    state.unpin(pin);
  }
}

/**
 * Keys that were deleted and put again in the transaction of `revision`. etcd's compaction looks
 * only at the deletion, so its hash counts none of their records as kept.
 */
export function* recreatedAt(state: StoreState, revision: number): Slices<ReadonlySet<string>> {
  const created = new Set<string>();
  yield* eachRecord(new RecordScan(state, revision, revision), (record) => {
    if (record.isCreate) created.add(bytesToKey(record.key));
  });
  const died = new Set<string>();
  const recreated = new Set<string>();
  if (created.size === 0) return recreated;
  yield* eachRecord(new RecordScan(state, revision, revision), ({ tombstone, isCreate, key }) => {
    const name = bytesToKey(key);
    if (tombstone && created.has(name)) {
      died.add(name);
      recreated.delete(name);
    } else if (isCreate && died.has(name)) recreated.add(name);
  });
  return recreated;
}

function* eachRecord(records: RecordScan, visit: (record: RecordScan) => void): Slices<void> {
  const budget = new SliceBudget();
  yield* inSlices(() => {
    while (records.next()) {
      visit(records);
      budget.spend(SCAN_COST + records.keyValue.length);
      if (budget.isSpent()) return false;
    }
    return true;
  });
}
