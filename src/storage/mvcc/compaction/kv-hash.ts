import {
  bytesToKey,
  crc32c,
  inSlices,
  SliceBudget,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import { countAt } from "../range/count.ts";
import { RecordScan } from "../records/record-scan.ts";
import { SCAN_COST } from "../costs.ts";
import type { RevisionRefusal, StoreState } from "../store-state.ts";

/** Members compare these hashes to find out whether their stores are equal. */
export interface KvHash {
  readonly hash: number;
  /** The compacted revision when the hash was made; -1 without one. */
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/**
 * Checksum of the history up to a revision, without records that compaction has removed or would
 * remove.
 */
export class KvHasher {
  readonly #compactRevision: number;
  readonly #isKept: (record: RecordScan) => boolean;
  #hash = crc32c(0, textToBytes("key"));

  /**
   * `isKept` says whether compaction at the hash's revision would keep a record that is not after
   * the compacted revision. `isKept` is undefined when compaction would keep no record: then all
   * records count, as in etcd.
   */
  constructor(compactRevision: number, isKept: ((record: RecordScan) => boolean) | undefined) {
    this.#compactRevision = compactRevision;
    this.#isKept = isKept ?? (() => true);
  }

  get hash(): number {
    return this.#hash;
  }

  add(record: RecordScan): void {
    const { main, tombstone } = record;
    if (main <= this.#compactRevision && !this.#isKept(record)) return;
    // A tombstone exactly at the compacted revision is left out of the hash, because older releases
    // of etcd remove it and newer ones keep it.
    if (main === this.#compactRevision && tombstone) return;
    this.#hash = crc32c(crc32c(this.#hash, record.recordKey), record.keyValue);
  }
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
    const hasher = new KvHasher(compactedRevision, live > recreated.size ? isKept : isThere);
    yield* addRecords(new RecordScan(state, 0, revision), hasher);
    return { hash: hasher.hash, compactRevision: compactedRevision, hashRevision: revision };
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
  yield* eachRecord(state, revision, (record) => {
    if (record.isCreate) created.add(bytesToKey(record.key));
  });
  const died = new Set<string>();
  const recreated = new Set<string>();
  if (created.size === 0) return recreated;
  yield* eachRecord(state, revision, ({ tombstone, isCreate, key }) => {
    const name = bytesToKey(key);
    if (tombstone && created.has(name)) {
      died.add(name);
      recreated.delete(name);
    } else if (isCreate && died.has(name)) recreated.add(name);
  });
  return recreated;
}

function* eachRecord(
  state: StoreState,
  revision: number,
  visit: (record: RecordScan) => void,
): Slices<void> {
  const records = new RecordScan(state, revision, revision);
  const budget = new SliceBudget();
  yield* inSlices(() => {
    while (records.next()) {
      visit(records);
      budget.spend(SCAN_COST);
      if (budget.isSpent()) return false;
    }
    return true;
  });
}

function* addRecords(records: RecordScan, hasher: KvHasher): Slices<void> {
  const budget = new SliceBudget();
  yield* inSlices(() => {
    while (records.next()) {
      hasher.add(records);
      budget.spend(SCAN_COST + records.keyValue.length);
      if (budget.isSpent()) return false;
    }
    return true;
  });
}
