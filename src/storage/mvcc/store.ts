import { assert, type PageMiss, SliceBudget, type Slices } from "../../common/base/index.ts";
import type { Compare, PutRequest } from "../../wire/proto/index.ts";
import type { Bucket } from "../bolt/index.ts";
import { ChangeList } from "./change-list.ts";
import type { StoreCounters } from "./counters.ts";
import { type CompactionResult, Compactions } from "./compaction/compaction.ts";
import { revisionToFree } from "./compaction/revision-to-free.ts";
import { compareHolds } from "./range/compare.ts";
import { keyRange } from "./key-index/key-walk.ts";
import { hashAt, type KvHash } from "./compaction/kv-hash.ts";
import { type ChangeQuery, type PastChange, type Place, pastChanges } from "./past-changes.ts";
import { type RangeQuery, type RangeResult, readRange } from "./range/range.ts";
import { type IndexedKey, visitKeys } from "./range/visit-keys.ts";
import { measureUsage, type Usage } from "./range/usage.ts";
import { keyValueBytes } from "./records/key-value.ts";
import { RecordScan } from "./records/record-scan.ts";
import type { RecordCounter } from "./records/records-size.ts";
import { loadRows, restore } from "./restore.ts";
import { NO_ROW } from "./key-index/row-slab.ts";
import { type RevisionRefusal, StoreState } from "./store-state.ts";
import { WriteTxn } from "./txn.ts";
import type { Urgency } from "./watch/delayed-watchers.ts";

/** A slot in a node of the key tree that is two thirds full, with its share of the node. */
const TREE_ENTRY_BYTES = 12;

/**
 * The multi-version store. Every change of a key is a record of its own, stored under the revision
 * of the change until compaction removes it. Reads of pairs see the last finished transaction, even
 * while the next one is open; `count` and `keyCount` include the open one. A method that throws
 * PageMiss has changed nothing and can be called again.
 */
export class Store {
  /** Called with the revision of each record that a compaction removes. */
  onRemove: (revision: number) => void = () => {};
  onCount: RecordCounter = () => {};
  /** A compaction at a revision removes nothing while this is true: see `WatchHub.owes`. */
  isWatched: (revision: number, urgency: Urgency) => boolean = () => false;
  #state: StoreState;
  readonly #changes = new ChangeList();
  #compactions: Compactions;
  #open: WriteTxn | undefined;
  readonly #close = (): void => {
    this.#open = undefined;
  };
  /** The rows that `preload` has left for `restore`. */
  #loaded: Iterable<number> | undefined;

  /** Call `restore` before anything else. `compactionBatch`: records of one batch. */
  constructor(options: { key: Bucket; meta: Bucket; compactionBatch?: number }) {
    this.#state = new StoreState(options);
    this.#compactions = new Compactions(this.#state, options.compactionBatch);
  }

  /**
   * Reads the records ahead of `restore`. While a file is opened, that brings the other buckets
   * into memory (`Bucket.sweep`), so it should come before they are read.
   */
  *preload(): Slices<void> {
    this.#loaded = yield* loadRows(this.#state);
  }

  /**
   * Builds the index from the records. Then calls `attach` for each key that has a lease; the
   * leases must exist by then. The key is a view.
   */
  *restore(attach: (key: Uint8Array, lease: bigint) => void): Slices<void> {
    const loaded = this.#loaded ?? (yield* loadRows(this.#state));
    this.#loaded = undefined;
    yield* restore(this.#state, this.#compactions, loaded, { attach, count: this.onCount });
  }

  /**
   * Replaces the content by that of `other`, which must not be used afterwards. Unfinished reads
   * continue in the old records. The returned function says whether there still are any.
   */
  replaceWith(other: Store): () => boolean {
    assert(this.#open === undefined, "no transaction is open");
    const old = this.#state;
    this.#state = other.#state;
    this.#state.counters = old.counters;
    this.#compactions = other.#compactions;
    return () => old.isPinned;
  }

  /** Main revision of the last finished transaction; 1 when there was none. */
  get currentRevision(): number {
    return this.#state.currentRevision;
  }

  /** The history is complete from this revision on. -1: never compacted. */
  get compactedRevision(): number {
    return this.#state.compactedRevision;
  }

  /** As `compactedRevision`, but without the compactions that have not begun to remove anything. */
  get intactRevision(): number {
    return this.#state.intactRevision;
  }

  /** Existing keys, with the changes of an open transaction. */
  get keyCount(): number {
    return this.#state.index.tree.live;
  }

  /**
   * A 32-bit checksum of all existing pairs, with the changes of an open transaction. It costs no
   * read, and does not depend on compactions, restarts or the layout of the file.
   */
  get digest(): number {
    return this.#state.index.digest.value;
  }

  /** What a key takes in the index on average: its length, and about 16 bytes. */
  get meanKeyBytes(): number {
    const { keys, tree } = this.#state.index;
    return Math.ceil(keys.usedBytes / Math.max(1, tree.size));
  }

  /** About how much memory the keys take in the index, deleted ones too, without their rows. */
  get keyMemoryBytes(): number {
    const { keys, tree } = this.#state.index;
    return keys.usedBytes + tree.size * TREE_ENTRY_BYTES;
  }

  /** Existing keys in the range of a request, with the changes of an open transaction. */
  count(key: Uint8Array, rangeEnd: Uint8Array): number {
    return this.#state.index.countLive(keyRange(key, rangeEnd));
  }

  /** See `range/usage.ts`. */
  measureUsage(
    key: Uint8Array,
    rangeEnd: Uint8Array,
    usageOf: (key: Uint8Array) => Usage,
  ): Slices<void> {
    return measureUsage(this.#state, keyRange(key, rangeEnd), usageOf);
  }

  /** About how many bytes the record of a put would have, and whether it would create its key. */
  sizeOfPut({ key, value, lease, ignoreValue }: PutRequest): { bytes: number; creates: boolean } {
    const { index, currentRevision } = this.#state;
    const row = index.liveRow(index.find(key));
    const creates = row === NO_ROW;
    // A put that keeps the value stores it once more.
    if (ignoreValue) return { bytes: creates ? 0 : index.rows.recordBytes(row), creates: false };
    const next = currentRevision + 1;
    const version = creates ? 1 : index.rows.version(row) + 1;
    const pair = { key, createRevision: next, modRevision: next, version, value, lease };
    return { bytes: keyValueBytes(pair), creates };
  }

  get counters(): StoreCounters {
    return this.#state.counters;
  }

  /** Begins a transaction. The previous one must have ended. */
  begin(): WriteTxn {
    assert(this.#open === undefined, "one write transaction at a time");
    this.#open = new WriteTxn(this.#state, this.#changes, this.#close);
    return this.#open;
  }

  /**
   * The encoded pair of `key`, as a view that is valid until the next read or write; undefined if
   * the key does not exist. Throws PageMiss.
   */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.#recordAt(key, this.#state.currentRevision);
  }

  /** The length of the key's encoded pair at the revision of a request; 0 if there is none. */
  pairBytes(key: Uint8Array, revision: number): number {
    const row = this.#state.rowAt(key, revision > 0 ? revision : this.currentRevision);
    return row === NO_ROW ? 0 : this.#state.index.rows.recordBytes(row);
  }

  range(request: RangeQuery): Slices<RangeResult | RevisionRefusal> {
    this.#state.counters.ranges++;
    return readRange(this.#state, request, this.#state.currentRevision);
  }

  /**
   * Visits the keys of a range in order, deleted ones too, until `visit` returns false. It reads no
   * page. Compaction does not wait for the visit, so the caller must check the compacted revision
   * afterwards.
   */
  visitKeys(
    key: Uint8Array,
    rangeEnd: Uint8Array,
    visit: (key: IndexedKey) => boolean,
  ): Slices<void> {
    return visitKeys(this.#state.index, keyRange(key, rangeEnd), visit);
  }

  /**
   * Whether a txn's compare holds for every key of its range. If the range has no key, a compare of
   * values is false, and any other compare takes the property as 0. `revision` must not be
   * compacted.
   */
  holds(
    compare: Compare,
    revision = this.currentRevision,
    budget = new SliceBudget(),
  ): boolean | Slices<boolean> {
    this.#state.counters.ranges++;
    return compareHolds(this.#state, compare, revision, budget);
  }

  /**
   * Reads the finished history from `fromMain` on. Compaction does not wait for a scan: the reader
   * must compare its position with `compactedRevision` in each slice.
   */
  scan(fromMain: number): RecordScan {
    return new RecordScan(this.#state, fromMain);
  }

  /**
   * Calls `take` with the changes of a range, newest first, until it returns false or the work
   * limit for one page is reached. Returns the `before` for the next page; undefined at the end. Of
   * the changes up to the compacted revision, only the puts whose pairs existed at that revision
   * are reported. `take` is called again if it throws PageMiss.
   */
  changes(query: ChangeQuery, take: (change: PastChange) => boolean): Slices<Place | undefined> {
    return pastChanges(this.#state, query, take);
  }

  /**
   * The encoded pair of `key` just before `revision`: a view until the next read or write.
   * Undefined when there was none, or when that revision is below `oldest`, which must be at least
   * `intactRevision`. Throws PageMiss.
   */
  previousOf(
    key: Uint8Array,
    revision: number,
    oldest: number = this.compactedRevision,
  ): Uint8Array | undefined {
    if (revision - 1 < oldest) return undefined;
    return this.#recordAt(key, revision - 1);
  }

  /**
   * Schedules a compaction: from now on the history before `revision` cannot be read, and
   * `runCompaction` removes it. The page file must be committed before the request is answered.
   * Returns a refusal if `revision` is compacted already or lies in the future. Throws PageMiss.
   */
  compact(revision: number): RevisionRefusal | undefined {
    return this.#compactions.schedule(revision);
  }

  /**
   * Compactions that are scheduled and not finished, those from before the last restart included.
   */
  get compactionsPending(): number {
    return this.#compactions.pending;
  }

  /** What the replaced puts and the tombstones take in the page file at least, in bytes. */
  get historyBytes(): number {
    return this.#state.index.historyBytes;
  }

  /** What the current keys take in the page file at least, in bytes. No compaction frees it. */
  get currentBytes(): number {
    return this.#state.index.currentBytes;
  }

  /** See `compaction/revision-to-free.ts`. Undefined, too, while a compaction is pending. */
  *revisionToFree(bytes: number, revisionMax = this.currentRevision): Slices<number | undefined> {
    if (this.#compactions.pending > 0) return undefined;
    return yield* revisionToFree(this.#state, { bytes, revisionMax });
  }

  /** Leaves only the newest scheduled compaction, which does the work of all. None may be running. */
  mergeCompactions(): void {
    this.#compactions.merge();
  }

  /**
   * Runs the oldest scheduled compaction. After each "batch", commit the page file and pause for 10
   * ms. `urgency` is asked again and again, since it can change.
   */
  runCompaction(
    urgency: () => Urgency = () => "usual",
  ): Generator<PageMiss | "pinned" | "indexed" | "batch" | undefined, CompactionResult> {
    assert(this.#compactions.pending > 0, "a compaction is pending");
    const isWatched = (revision: number): boolean => this.isWatched(revision, urgency());
    const isUrgent = (): boolean => urgency() === "urgent";
    return this.#compactions.run(this.onRemove, this.onCount, isWatched, isUrgent);
  }

  /**
   * The hash of the history up to `revision`; 0 means the current one. If one of the last
   * compactions was at this revision, the hash that it made.
   */
  *hashKv(revision: number): Slices<KvHash | RevisionRefusal> {
    const made = this.#compactions.hashes.find(({ hash }) => hash.hashRevision === revision);
    return made?.hash ?? (yield* hashAt(this.#state, revision));
  }

  /**
   * As `hashKv`, but the result is equal on all members with the same history and compacted
   * revision. To that end, it ignores a hash that a compaction has made while no key existed, and
   * computes the hash anew.
   */
  *comparableHash(revision: number): Slices<KvHash | RevisionRefusal> {
    const made = this.compactionHashes().find((hash) => hash.hashRevision === revision);
    return made ?? (yield* hashAt(this.#state, revision));
  }

  /**
   * The hashes that the last compactions have made, at most ten, ascending by revision. Hashes made
   * while no key existed are left out, because other members may compute a different one.
   */
  compactionHashes(): readonly KvHash[] {
    return this.#compactions.hashes
      .filter(({ isComparable }) => isComparable)
      .map(({ hash }) => hash);
  }

  #recordAt(key: Uint8Array, revision: number): Uint8Array | undefined {
    const row = this.#state.rowAt(key, revision);
    return row === NO_ROW ? undefined : this.#state.record(row);
  }
}
