import {
  Arena,
  inSlices,
  type PageMiss,
  retry,
  SliceBudget,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import { NO_SLOT } from "../key-index/key-table.ts";
import { KeyWalk } from "../key-index/key-walk.ts";
import { KvHasher, type KvHash, recreatedAt } from "./kv-hash.ts";
import { packKeys } from "./pack-keys.ts";
import { packRows } from "./pack-rows.ts";
import { RecordScan } from "../records/record-scan.ts";
import type { RecordCounter, RecordsSize } from "../records/records-size.ts";
import { checkRevision, readMain, revisionKey } from "../records/revision.ts";
import { KEY_COST, RECORD_COST } from "../costs.ts";
import type { RevisionRefusal, StoreState } from "../store-state.ts";

/** Records read between two commits, unless configured. */
const BATCH_RECORDS_DEFAULT = 1000;
/** How many hashes of compactions are remembered. Those of the highest revisions stay. */
const HASHES_MAX = 10;

/** The cost of cutting a key's rows. In a large index, they are seldom in the processor's cache. */
const CUT_COST = 3 * KEY_COST;

const NONE: ReadonlySet<string> = new Set();

export const SCHEDULED = textToBytes("scheduledCompactRev");
const FINISHED = textToBytes("finishedCompactRev");

export interface CompactionResult {
  readonly revision: number;
  /** Records removed. */
  readonly deleted: number;
  /**
   * The hash of the history up to `revision`. Undefined if an earlier compaction was unfinished
   * when this one was scheduled, or if this one was resumed or merged: its hash would not be
   * comparable.
   */
  readonly hash: KvHash | undefined;
}

/** A hash that a compaction made. */
interface MadeHash {
  readonly hash: KvHash;
  /**
   * Whether a member that has not compacted yet computes the same hash. It does not if no key
   * exists: then a fresh hash covers all records, while a compaction's hash covers only the
   * deletions at its revision. etcd does the same, and its checks mistake that difference for
   * corruption.
   */
  readonly isComparable: boolean;
}

interface Job {
  readonly revision: number;
  readonly previousRevision: number;
  readonly isHashed: boolean;
}

/**
 * The compactions of a store, one after the other. A scheduled compaction takes effect at once:
 * older revisions can no longer be read. Their records are removed later, in steps, also after a
 * restart. `Compactor` in `member` decides when a step runs.
 */
export class Compactions {
  readonly #state: StoreState;
  readonly #jobs: Job[] = [];
  /** Whether the last compaction finished, according to the marks in the page file. */
  #isFinished = true;
  #hashes: MadeHash[] = [];

  readonly #batchRecords: number;

  constructor(state: StoreState, batchRecords = BATCH_RECORDS_DEFAULT) {
    this.#state = state;
    this.#batchRecords = batchRecords;
  }

  /** Compactions that are scheduled and not finished. */
  get pending(): number {
    return this.#jobs.length;
  }

  /** Hashes made by compactions, ascending by revision. */
  get hashes(): readonly MadeHash[] {
    return this.#hashes;
  }

  /**
   * Schedules a compaction, or returns the refusal if `revision` is compacted already or lies in
   * the future. Throws PageMiss.
   */
  schedule(revision: number): RevisionRefusal | undefined {
    const { compactedRevision, currentRevision, meta } = this.#state;
    if (revision <= compactedRevision) return "compacted";
    if (revision > currentRevision) return "futureRev";
    meta.put(SCHEDULED, revisionKey(revision, 0));
    this.#add(revision, { isHashed: this.#isFinished && this.#jobs.length === 0 });
    return undefined;
  }

  /** Drops all jobs but the newest, as a restart does. */
  merge(): void {
    const newest = this.#jobs.at(-1);
    if (newest !== undefined) this.#jobs.splice(0, Infinity, { ...newest, isHashed: false });
  }

  /** Reads the marks of earlier compactions. Call this before records are read. */
  *restore(): Slices<{ scheduled: number }> {
    const scheduled = yield* this.#readMark(SCHEDULED);
    const finished = yield* this.#readMark(FINISHED);
    this.#state.compactedRevision = finished ?? -1;
    this.#isFinished = scheduled === finished;
    return { scheduled: scheduled ?? 0 };
  }

  /**
   * Schedules the compaction at revision `scheduled` again, if an earlier process did not finish
   * it.
   */
  resume(scheduled: number): void {
    if (scheduled > Math.max(0, this.#state.compactedRevision)) {
      this.#add(scheduled, { isHashed: false });
    }
  }

  /**
   * Runs the oldest compaction. Yields "indexed" when the index is done, and "batch" when the page
   * file should be committed, followed by a pause. First waits for reads that need what it would
   * remove. `onRemove` is called with the revision of each removed record.
   */
  *run(
    onRemove: (revision: number) => void,
    count: RecordCounter,
  ): Generator<PageMiss | "indexed" | "batch" | undefined, CompactionResult> {
    const job = this.#jobs[0]!;
    while (this.#state.isPinnedBefore(job.revision)) yield undefined;
    const recreated = job.isHashed ? yield* recreatedAt(this.#state, job.revision) : NONE;
    const index = new IndexCompaction(this.#state, job.revision);
    yield* inSlices(() => index.step());
    const { keys, rows } = this.#state.index;
    if (keys.isSparse) yield* packKeys(this.#state);
    if (rows.isSparse(index.allRows)) yield* packRows(this.#state);
    yield "indexed";
    const records = new RecordCompaction(this.#state, job, {
      keepsAny: index.keptRecords > 0,
      batchRecords: this.#batchRecords,
      onRemove,
      count,
    });
    for (;;) {
      yield* inSlices(() => records.step());
      if (records.isDone) break;
      yield "batch";
    }
    yield* retry(() => this.#state.meta.put(FINISHED, revisionKey(job.revision, 0)));
    this.#jobs.shift();
    this.#isFinished = this.#jobs.length === 0;
    const hash = job.isHashed ? records.hash : undefined;
    const isComparable = index.liveRows > recreated.size;
    if (hash !== undefined) this.#remember({ hash, isComparable });
    return { revision: job.revision, deleted: records.deleted, hash };
  }

  #add(revision: number, options: { isHashed: boolean }): void {
    const previousRevision = this.#state.compactedRevision;
    this.#state.compactedRevision = revision;
    this.#jobs.push({ revision, previousRevision, ...options });
  }

  #remember(made: MadeHash): void {
    const hashes = [...this.#hashes, made];
    hashes.sort((a, b) => a.hash.hashRevision - b.hash.hashRevision);
    this.#hashes = hashes.slice(-HASHES_MAX);
  }

  *#readMark(name: Uint8Array): Slices<number | undefined> {
    const mark = yield* retry(() => this.#state.meta.get(name));
    if (mark === undefined) return undefined;
    checkRevision(mark);
    return readMain(mark);
  }
}

/** Removes from the index what a compaction drops. */
class IndexCompaction {
  readonly #state: StoreState;
  readonly #revision: number;
  readonly #walk: KeyWalk;
  readonly #budget = new SliceBudget();
  /** Records up to the revision that stay. */
  keptRecords = 0;
  /** How many of the kept records are not tombstones. */
  liveRows = 0;
  /** Rows that stay, also those after the revision. */
  allRows = 0;

  constructor(state: StoreState, revision: number) {
    this.#state = state;
    this.#revision = revision;
    this.#walk = new KeyWalk(state.index, { from: new Uint8Array(0), to: undefined });
  }

  step(): boolean {
    const { index } = this.#state;
    while (this.#walk.slot !== NO_SLOT) {
      if (this.#budget.isSpent()) {
        this.#walk.park();
        return false;
      }
      this.#budget.spend(CUT_COST);
      const kept = index.cut(this.#walk.slot, this.#revision);
      if (kept !== "nothing") this.keptRecords++;
      if (kept === "put") this.liveRows++;
      if (index.hasRows(this.#walk.slot)) {
        this.allRows += index.countRows(this.#walk.slot);
        this.#walk.advance();
      } else {
        this.#walk.park();
        index.forget(this.#walk.cursor);
        this.#budget.spend(RECORD_COST);
      }
    }
    return true;
  }
}

interface RecordCompactionOptions {
  readonly keepsAny: boolean;
  readonly batchRecords: number;
  readonly onRemove: (revision: number) => void;
  readonly count: RecordCounter;
}

/** Removes the records that the index no longer has, batch by batch, and computes the hash. */
class RecordCompaction {
  readonly #state: StoreState;
  readonly #job: Job;
  readonly #records: RecordScan;
  readonly #hasher: KvHasher;
  readonly #budget = new SliceBudget();
  /** Keys of records to be removed. */
  readonly #obsolete: Uint8Array[] = [];
  /** The sizes of those that `#count` has not heard of yet. */
  readonly #uncounted: RecordsSize[] = [];
  readonly #keyMemory = new Arena(16 * 1024);
  readonly #batchRecords: number;
  readonly #onRemove: (revision: number) => void;
  readonly #count: RecordCounter;
  #batch = 0;
  deleted = 0;
  isDone = false;

  constructor(state: StoreState, job: Job, options: RecordCompactionOptions) {
    const { index } = state;
    this.#batchRecords = options.batchRecords;
    this.#onRemove = options.onRemove;
    this.#count = options.count;
    this.#state = state;
    this.#job = job;
    this.#records = new RecordScan(state, 0, job.revision);
    this.#hasher = new KvHasher(
      job.previousRevision,
      options.keepsAny ? ({ key, main, sub }) => index.isOldest(key, main, sub) : undefined,
    );
  }

  get hash(): KvHash {
    const { revision, previousRevision } = this.#job;
    return {
      hash: this.#hasher.hash,
      compactRevision: previousRevision,
      hashRevision: revision,
    };
  }

  /** Returns true at the end of a batch, and at the end of all records. */
  step(): boolean {
    while (this.#batch < this.#batchRecords) {
      if (this.#budget.isSpent()) {
        this.#removeObsolete();
        return false;
      }
      if (!this.#records.next()) {
        this.#removeObsolete();
        this.isDone = true;
        return true;
      }
      this.#batch++;
      this.#budget.spend(this.#look(this.#records));
    }
    this.#removeObsolete();
    this.#batch = 0;
    return true;
  }

  /**
   * Notes the record for removal if the compaction drops it, and adds it to the hash if one is
   * made. Returns the cost in nanoseconds.
   */
  #look(record: RecordScan): number {
    if (!this.#isKept(record)) {
      this.#obsolete.push(this.#keyMemory.copy(record.recordKey));
      this.#uncounted.push(record.size);
    }
    if (this.#job.isHashed) this.#hasher.add(record);
    return RECORD_COST + record.keyValue.length;
  }

  #isKept({ key, main, sub, tombstone }: RecordScan): boolean {
    const { index } = this.#state;
    if (index.isOldest(key, main, sub)) return true;
    return tombstone && main === this.#job.revision && !index.hasRowUpTo(key, main);
  }

  /**
   * Deletes the records that `#look` has noted. This is put off until a slice or a batch ends,
   * because the scan has to find its place again after each removal.
   */
  #removeObsolete(): void {
    for (; this.#uncounted.length > 0; this.#uncounted.pop())
      this.#count(this.#uncounted.at(-1)!, -1);
    for (let key = this.#obsolete.at(-1); key !== undefined; key = this.#obsolete.at(-1)) {
      this.#state.records.delete(key);
      this.#obsolete.pop();
      this.#onRemove(readMain(key));
      this.deleted++;
    }
  }
}
