import { exponentialBounds, Histogram } from "../../../common/base/index.ts";
import { REQUEST } from "../../../wire/proto/index.ts";

/** Buckets of etcd's histograms, in seconds: from 1 ms, 0.1 ms and 10 ms on. */
const FROM_1_MS = exponentialBounds(0.001, 2, 14);
const FROM_100_US = exponentialBounds(0.0001, 2, 20);
const FROM_10_MS = exponentialBounds(0.01, 2, 15);

/**
 * Kinds of operations. Those that go into the log are numbered by their field in the log's request
 * message.
 */
export const OPERATION = { ...REQUEST, readonlyTxn: -1 } as const;

/** How long operations took, by their kind, and separately for those that failed. */
export class OperationTimes {
  readonly #bounds: readonly number[];
  readonly #succeeded = new Map<number, Histogram>();
  readonly #failed = new Map<number, Histogram>();

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  observe(operation: number, isOk: boolean, ms: number): void {
    const times = isOk ? this.#succeeded : this.#failed;
    let histogram = times.get(operation);
    if (histogram === undefined) {
      histogram = new Histogram(this.#bounds);
      times.set(operation, histogram);
    }
    histogram.observe(ms / 1000);
  }

  *entries(): Iterable<{ operation: number; isOk: boolean; histogram: Histogram }> {
    for (const [operation, histogram] of this.#succeeded)
      yield { operation, isOk: true, histogram };
    for (const [operation, histogram] of this.#failed) yield { operation, isOk: false, histogram };
  }
}

/** The figures of the log, the page file, its snapshots and compactions. */
export class StorageMetrics {
  /** Writes of the log, each with its sync. */
  readonly logSync = new Histogram(FROM_1_MS);
  logBytes = 0;
  /**
   * Durations of commits of the page file. `commit` is the sum of the next three: moving pages from
   * the end of the file, making new pages, and writing them.
   */
  readonly commit = new Histogram(FROM_1_MS);
  readonly commitRebalance = new Histogram(FROM_1_MS);
  readonly commitSpill = new Histogram(FROM_1_MS);
  readonly commitWrite = new Histogram(FROM_1_MS);
  /** Running defragmentations. */
  defragmenting = 0;
  readonly defragment = new Histogram(exponentialBounds(0.1, 2, 13));
  /** Sending snapshots to clients. */
  readonly snapshotSend = new Histogram(exponentialBounds(0.01, 2, 17));
  readonly backups: BackupMetrics = {
    readAtMs: { continuous: 0, snapshot: 0 },
    streams: undefined,
  };
  /** Snapshots of leaders that are being installed. */
  snapshotsApplying = 0;
  readonly snapshotSave = new Histogram(FROM_1_MS);
  /** Encoding the content of snapshot records. */
  readonly snapshotMarshal = new Histogram(FROM_1_MS);
  /** Receiving page files from leaders: the last sync, and the whole transfer. */
  readonly snapshotDbSync = new Histogram(FROM_1_MS);
  readonly snapshotDbSave = new Histogram(exponentialBounds(0.1, 2, 10));

  /** Compacting the key index, without pauses. */
  readonly indexCompactionMs = new Histogram(exponentialBounds(0.5, 2, 14));
  /** How long each step of a compaction held up the event loop. etcd calls this time a pause. */
  readonly compactionStepMs = new Histogram(exponentialBounds(1, 2, 13));
  readonly compactionTotalMs = new Histogram(exponentialBounds(100, 2, 14));
  compactedKeys = 0;
  /** When the last compaction ended, by the member's clock; undefined if there was none. */
  compactionEndedAt: number | undefined;
}

/** The figures of a member. Times are in seconds unless the name has a unit. */
export class MemberMetrics {
  /** Applying entries. */
  readonly applied = new OperationTimes(FROM_100_US);
  /** Requests, from their arrival to their reply. */
  readonly requests = new OperationTimes(FROM_1_MS);
  /** Ranges, without the wait for the read index. */
  readonly ranges = new OperationTimes(FROM_100_US);
  leaderChanges = 0;
  /** Heartbeats that this member sent too late as the leader. */
  heartbeatsLate = 0;
  /** Promotions of learners by this member as the leader, and refusals by their reason. */
  promotions = 0;
  readonly failedPromotions = new Map<string, number>();

  promotionFailed(reason: string): void {
    this.failedPromotions.set(reason, (this.failedPromotions.get(reason) ?? 0) + 1);
  }

  /** Entries and reads that took longer than `--warning-apply-duration`. */
  slowApplies = 0;
  /**
   * Requests for a read index that were repeated or answered too late, and those that timed out.
   */
  slowReadIndexes = 0;
  readIndexesFailed = 0;

  /** Hashing the store, whole and up to a revision. */
  readonly hash = new Histogram(FROM_10_MS);
  readonly hashRevision = new Histogram(FROM_10_MS);

  readonly storage = new StorageMetrics();
  /** What this member has done because space was short. It compacts only as the leader. */
  readonly lowSpace = { compactions: 0, cancelledSnapshots: 0 };
}

interface BackupMetrics {
  /**
   * When a client last had all applied entries, and when one last got a whole snapshot. The times
   * are in milliseconds since 1970, or 0.
   */
  readonly readAtMs: { continuous: number; snapshot: number };
  /** The open streams of continuous backups. Undefined until the first one. */
  streams: number | undefined;
}
