import { assert, type Slices } from "../../../common/base/index.ts";
import type { Commit, Db, PageRange, Space } from "../../../storage/bolt/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { ClusterMember } from "../../../state/cluster/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageFilePort, TimePort } from "../ports.ts";
import type { SpaceGauge } from "../space/space-gauge.ts";
import type { Slicer } from "../work/slices.ts";

/**
 * A commit is due after this many bytes of changes, or earlier by the number of operations. Writing
 * them needs the same amount of memory again.
 */
const PENDING_BYTES_MAX = 32 * 1024 * 1024;
/**
 * A compaction may always add `bytes` to a commit, which is then due. While the previous commit is
 * being written, it may go on up to `factor` times what clients changed in that commit, because
 * removing one record changes its whole leaf. That extension ends when the pending changes are
 * `pendingMax` times a usual commit, which is half of the size at which entries wait.
 */
const COMPACTED = { bytes: 4 * 1024 * 1024, factor: 7, pendingMax: 2 };
/**
 * A compaction's leaves are written anew before the old ones are free, and each needs one run of
 * free pages. The file grows by the rest, which the quota or the disk may not have. So its part of
 * a commit ends with the slice that exceeds the longest run, and both of these shares: of the file,
 * and of what the file leaves of the quota. Merges with neighbours can triple that part.
 */
const COMPACTED_SHARE = { file: 1 / 64, left: 1 / 8 };
/** Pages that each commit repacks or moves, so that the file can shrink. */
const MOVED_PAGES_MAX = { calm: 64, urgent: 256 };

/** How long it took to make a commit. */
interface Made {
  readonly rebalanceMs: number;
  readonly spillMs: number;
}

/** What a commit contains: the last applied entry, and the cluster at that time. */
export interface Position {
  readonly index: number;
  readonly term: number;
  readonly members: readonly ClusterMember[];
  readonly removedIds: readonly bigint[];
  /** The version of the cluster; empty before the first leader has set it. */
  readonly version: string;
  /** See `PageCommitter.compactionOperations`. */
  readonly compactionOperations: number;
}

/** The result of a slice of a compaction. See `PageCommitter.compact`. */
export interface CompactedSlice<T> {
  readonly step: T;
  /** Whether another slice may follow without a call of `maybeCommit` in between. */
  readonly hasRoom?: boolean;
  readonly write?: Promise<void> | undefined;
}

export interface PageCommitterOptions {
  readonly db: Db;
  readonly state: State;
  readonly pageFile: PageFilePort;
  readonly space: Pick<SpaceGauge, "isNearQuota" | "isTight">;
  /** Resolves when the log on the disk has all entries that were applied before the call. */
  readonly logged: () => Promise<void>;
  readonly slicer: Slicer;
  readonly batchOperationsMax: number;
  readonly metrics: MemberMetrics;
  readonly time: Pick<TimePort, "now">;
  readonly stopProcess: (error: unknown) => void;
}

/**
 * Commits the page file at intervals. The changes of many entries gather in memory, and one commit
 * writes them. No request waits for it, since the log has the entries.
 *
 * The file is also the only evidence of how far the log has reached, because a log that has lost
 * its last sectors looks like a shorter one. A start refuses a file that is ahead of the log, so:
 *
 * 1. A commit counts only after the log has its entries. No crash then leads to that refusal.
 * 2. Each interval with an applied entry ends with a commit, however small. Every write that waits
 *    for one could be lost with the end of the log, unnoticed.
 */
export class PageCommitter {
  readonly #options: PageCommitterOptions;
  readonly #db: Db;
  readonly #state: State;
  #writing: Promise<void> | undefined;
  #due = false;
  /** The part of the pending bytes that a compaction has caused. */
  #compactedBytes = 0;
  /** The bytes that clients changed in the latest commit. */
  #clientBytes = 0;
  /** The puts and deletes of all compactions so far. They belong to no entry of the log. */
  compactionOperations = 0;
  /** The last durable commit that has any of them; 0 if this file has had none since it was opened. */
  compactedTxid = 0;
  /** Whether unused space is left to be cut off or cleared. Each commit does a part. */
  isCutDue = false;
  /** Whether the cuts that are due leave no room for growth. */
  #cutsAll = false;
  /** The part of the file whose unused pages are to be cleared after those cuts. */
  #uncleared: PageRange | undefined;
  /** What the page file on the disk contains. */
  #durable: Position;

  constructor(options: PageCommitterOptions) {
    this.#options = options;
    this.#db = options.db;
    this.#state = options.state;
    this.#durable = this.#position();
  }

  get durable(): Position {
    return this.#durable;
  }

  /** A received page file has replaced this one, and is durable. */
  restart(): void {
    assert(this.#writing === undefined, "no commit is on its way");
    this.#durable = this.#position();
    this.compactedTxid = 0;
    if (this.#uncleared !== undefined) this.requestCut();
  }

  #position(): Position {
    const { storedIndex: index, storedTerm: term, members } = this.#state;
    return {
      index,
      term,
      members: members.allKnown(),
      removedIds: members.removedIds(),
      version: members.version,
      compactionOperations: this.compactionOperations,
    };
  }

  /** Whether `maybeCommit` has something to do. */
  get isDue(): boolean {
    return this.#due || this.#pending >= 1;
  }

  /**
   * Marks a commit as due if there are changes to store, or the file can shrink or be pruned.
   * Returns whether it is due.
   */
  requestCommit(): boolean {
    this.#due = this.#hasChanges || this.#canTidy;
    return this.#due;
  }

  get #hasChanges(): boolean {
    const { hasUnstoredIndex, times } = this.#state;
    return this.#db.pendingOperations > 0 || hasUnstoredIndex || times.ages.isChanged;
  }

  get #canTidy(): boolean {
    return this.#db.canShrink(this.space) || this.isCutDue || this.#state.times.wantsPruning;
  }

  get space(): Space {
    const { space } = this.#options;
    if (space.isTight) return "tight";
    return space.isNearQuota() ? "short" : "ample";
  }

  /**
   * Has the next commits cut all unused space off the end of the file and clear the other unused
   * pages, until `isCutDue` is false.
   */
  requestCut(): void {
    this.#cutsAll = this.isCutDue = true;
    this.#uncleared = { first: 0, end: Infinity };
  }

  /**
   * Begins a commit if one is due. If the previous commit is still being written, returns without
   * one, and changes go on gathering. But once they are four times the usual size, this waits for
   * the write, and so do all further entries.
   */
  async maybeCommit(pausing: () => void): Promise<void> {
    const pending = this.#pending;
    if (pending >= 1) this.#due = true;
    if (!this.#due) return;
    if (this.#writing !== undefined) {
      if (pending < 4) return;
      pausing();
      await this.#writing;
    }
    await this.#begin(pausing);
  }

  /**
   * Runs a slice of a compaction. If it returns a `write`, the compaction must pause until that has
   * ended. A compaction changes pages faster than a disk writes them, so without the pause all
   * entries would soon wait in `maybeCommit`, and the log behind a large sync.
   */
  compact<T>(slice: () => T): CompactedSlice<T> {
    const { pendingBytes: bytesBefore, pendingOperations: operationsBefore } = this.#db;
    const step = slice();
    const { pendingBytes, pendingOperations } = this.#db;
    this.#compactedBytes += pendingBytes - bytesBefore;
    this.compactionOperations += pendingOperations - operationsBefore;
    const roomBytes = this.#compactionRoomBytes;
    if (this.#compactedBytes < Math.min(COMPACTED.bytes, roomBytes)) return { step, hasRoom: true };
    this.#due = true;
    const shareBytes = Math.min(COMPACTED.factor * this.#clientBytes, roomBytes);
    const isInShare = this.#compactedBytes < shareBytes;
    if (isInShare && this.#pending < COMPACTED.pendingMax) return { step };
    return { step, write: this.#writing };
  }

  get #compactionRoomBytes(): number {
    const { usedBytes, bytesMax } = this.#state.quota;
    return Math.max(
      this.#db.longestFreeRun * this.#db.pageSize,
      COMPACTED_SHARE.file * usedBytes,
      COMPACTED_SHARE.left * (bytesMax - usedBytes),
    );
  }

  /** The pending changes as a share of a usual commit. */
  get #pending(): number {
    const { pendingOperations, pendingBytes } = this.#db;
    const { batchOperationsMax } = this.#options;
    return Math.max(pendingOperations / batchOperationsMax, pendingBytes / PENDING_BYTES_MAX);
  }

  /** Resolves when the commit that is being written is durable. */
  async written(): Promise<void> {
    await this.#writing;
  }

  /** Commits everything applied so far, and resolves when it is durable. */
  async flush(): Promise<void> {
    await this.#writing;
    await this.#begin(() => {});
    await this.#writing;
  }

  async #begin(pausing: () => void): Promise<void> {
    assert(this.#writing === undefined, "one commit at a time");
    this.#due = false;
    this.#clientBytes = this.#db.pendingBytes - this.#compactedBytes;
    this.#compactedBytes = 0;
    await this.#options.slicer.retry(() => this.#state.beforeCommit());
    const slices = this.#commit();
    await this.#options.slicer.resume(slices, slices.next(), pausing);
  }

  /** Repacks some leaves, or moves some pages from the end of the file into free pages. */
  *#shrink(): Slices<void> {
    const { space } = this;
    if (!this.#db.canShrink(space)) return;
    const isUrgent = space !== "ample" || this.#db.isDefragmenting;
    yield* this.#db.shrink(isUrgent ? MOVED_PAGES_MAX.urgent : MOVED_PAGES_MAX.calm, space);
  }

  /**
   * Makes a commit and starts to write it. No pause may come between the two: later reads ask the
   * page file for the new pages, and it knows them only once the write has begun.
   */
  *#commit(): Slices<void> {
    const { time, stopProcess } = this.#options;
    const position = this.#position();
    const { ms: rebalanceMs } = yield* timed(this.#shrink(), time);
    const { ms: spillMs, result: commit } = yield* timed(this.#db.commit(), time);
    if (commit === undefined) {
      this.#durable = position;
      if (this.isCutDue) this.#writing = this.#cut().catch(stopProcess);
      return;
    }
    const writing = this.#store(commit, position, { rebalanceMs, spillMs });
    this.#writing = writing.catch(stopProcess);
  }

  async #store(commit: Commit, position: Position, made: Made): Promise<void> {
    const { pageFile, time, logged } = this.#options;
    const begun = time.now();
    // Entries may be applied before this member has logged them, and a start refuses a page file
    // that is ahead of the log.
    const logging = logged();
    let logWaitMs = 0;
    const waitForLog = async (): Promise<void> => {
      const from = time.now();
      await logging;
      logWaitMs = time.now() - from;
    };
    await pageFile.write(commit, waitForLog);
    this.#measure(made, time.now() - begun - logWaitMs);
    this.#db.committed(commit.txid);
    const hasCompacted = position.compactionOperations > this.#durable.compactionOperations;
    if (hasCompacted) this.compactedTxid = commit.txid;
    this.#durable = position;
    await this.#cut();
  }

  async #cut(): Promise<void> {
    const leavesRoom = !this.#cutsAll;
    const isMoreLeft = await this.#options.pageFile.shrink(this.#db.readInPages, { leavesRoom });
    if (!leavesRoom) this.#cutsAll = isMoreLeft;
    if (!this.#cutsAll && this.#uncleared !== undefined) await this.#clear(this.#uncleared);
    this.isCutDue = isMoreLeft || this.#cutsAll || this.#uncleared !== undefined;
    this.#writing = undefined;
  }

  /** Runs as a part of `#writing`, so no commit can take a page that is being cleared. */
  async #clear(range: PageRange): Promise<void> {
    const rest = await this.#options.pageFile.clear(this.#db.unused(), range);
    // A request that has come meanwhile begins at the first page again.
    if (this.#uncleared === range) this.#uncleared = rest;
  }

  /**
   * Operators take these times for a measure of the database's disk. So they leave out two waits
   * that etcd's commit does not have: for the log, and for other work between two slices.
   */
  #measure({ rebalanceMs, spillMs }: Made, writeMs: number): void {
    const { metrics } = this.#options;
    metrics.storage.commitRebalance.observe(rebalanceMs / 1000);
    metrics.storage.commitSpill.observe(spillMs / 1000);
    metrics.storage.commitWrite.observe(writeMs / 1000);
    metrics.storage.commit.observe((rebalanceMs + spillMs + writeMs) / 1000);
  }
}

/** Runs sliced work, and measures its slices and its waits for pages, but not its other pauses. */
function* timed<T>(
  slices: Slices<T>,
  time: Pick<TimePort, "now">,
): Slices<{ readonly result: T; readonly ms: number }> {
  for (let ms = 0; ;) {
    const begun = time.now();
    const step = slices.next();
    if (step.done !== true && step.value !== undefined) yield step.value;
    ms += time.now() - begun;
    if (step.done === true) return { result: step.value, ms };
    if (step.value === undefined) yield;
  }
}
