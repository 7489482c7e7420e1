import { assert, backoffMs } from "../../../common/base/index.ts";
import {
  CLOCK_ERROR_MS_MAX,
  compareChanges,
  type Identity,
  NO_IDENTITY,
  type ReplaySettings,
  type RunWriter,
  type Snapshot,
} from "../../../storage/archive/index.ts";
import type { Checker } from "./checker.ts";
import type { Context } from "./context.ts";
import type { SnapshotFile } from "./events.ts";
import type { Shipper } from "./shipper.ts";

/**
 * The pause before the next attempt, after a snapshot has failed while the log is being followed.
 */
const AGAIN_MS = 60_000;
/**
 * The pause between snapshots that are taken to repair the backup. A snapshot is expensive for the
 * member, so the pause doubles as long as the backup still needs repair.
 */
const REPAIR_BACKOFF = { firstMs: 5_000, maxMs: 15 * 60_000 };

/**
 * A snapshot that was asked for at `askedMs`. `settings` is undefined if the member sends no log.
 */
interface SnapshotRequest {
  readonly clusterId: bigint;
  readonly settings: ReplaySettings | undefined;
  readonly askedMs: number;
}

type State =
  | { readonly kind: "idle" }
  | { readonly kind: "fetching"; readonly request: SnapshotRequest }
  | { readonly kind: "waiting"; readonly request: SnapshotRequest; readonly file: SnapshotFile }
  | { readonly kind: "uploading"; readonly request: SnapshotRequest; readonly file: SnapshotFile };

/**
 * Decides when a snapshot is due, and moves one snapshot at a time from a member to the
 * destination.
 */
export class Snapshotter {
  readonly #context: Context;
  readonly #checker: Checker;
  #state: State = { kind: "idle" };
  /**
   * `#dueMs`: when the snapshot interval ends. `#againMs`: the earliest next attempt after a
   * failure. `#repair`: the earliest next snapshot for a repair, and the repairs in a row so far.
   */
  #dueMs = -Infinity;
  #againMs = -Infinity;
  #repair = { dueMs: -Infinity, count: 0 };
  /** The run for snapshots without a log. */
  #writer: RunWriter | undefined;
  /** The identity of the newest snapshot. */
  #identity: Identity = NO_IDENTITY;

  constructor(context: Context, checker: Checker) {
    this.#context = context;
    this.#checker = checker;
  }

  get isIdle(): boolean {
    return this.#state.kind === "idle";
  }

  inherit({ timeMs }: Snapshot, identity: Identity = NO_IDENTITY): void {
    const { clocks, settings, status } = this.#context;
    // A stored time from a clock that was ahead must not delay the next snapshot.
    this.#dueMs = clocks.nowMs + settings.snapshotIntervalMs - Math.abs(clocks.wallMs - timeMs);
    status.lastSnapshotMs = timeMs;
    this.#identity = identity;
  }

  isDueBeside(shipper: Shipper): boolean {
    const { base } = this.#checker;
    if (!this.isIdle || !this.#context.hasReached(this.#againMs)) return false;
    // A snapshot is due at once if the newest one belongs to another timeline, because a restore
    // would have to ask the user which timeline is meant.
    if (base === undefined || base.run.timeline !== shipper.timeline) return true;
    const hasGrown = shipper.receivedIndex > base.index;
    return this.#isRepairDue() || (hasGrown && this.#context.hasReached(this.#dueMs));
  }

  /**
   * Whether a snapshot without a log is due. `endsWithLog`: the newest data in the backup is a log
   * that no member sends any more.
   */
  isDueAlone({ endsWithLog }: { readonly endsWithLog: boolean }): boolean {
    if (!this.isIdle) return false;
    const { settings } = this.#context;
    if (settings.isOnce || endsWithLog) return true;
    return this.#isRepairDue() || this.#context.hasReached(this.#dueMs);
  }

  fetch(clusterId: bigint, settings: ReplaySettings | undefined): void {
    assert(this.isIdle, "one snapshot is taken at a time");
    const request = { clusterId, settings, askedMs: this.#context.nowMs };
    this.#state = { kind: "fetching", request };
    this.#context.emit({ kind: "fetch" });
  }

  fetched(file: SnapshotFile): void {
    assert(this.#state.kind === "fetching", "only a snapshot that was asked for arrives");
    this.#state = { kind: "waiting", request: this.#state.request, file };
  }

  fetchFailed({ isBesideLog }: { readonly isBesideLog: boolean }): void {
    this.#state = { kind: "idle" };
    if (isBesideLog) this.#againMs = this.#context.nowMs + AGAIN_MS;
  }

  /**
   * Starts the upload of a fetched snapshot once it is ready, or drops a snapshot that is of no
   * use. `isEnding` says that the shipper will get no more entries.
   */
  advance(shipper: Shipper | undefined, { isEnding }: { readonly isEnding: boolean }): void {
    if (this.#state.kind !== "waiting") return;
    const { request, file } = this.#state;
    if (request.settings === undefined) return this.#storeAlone(request, file);
    assert(shipper !== undefined, "a snapshot with a log has a timeline");
    // The first snapshot of a timeline waits until the entries up to its index are received,
    // because it takes its time from them. A later snapshot is uploaded after those entries, or is
    // dropped: stored before them, it would look like a gap in the log.
    const isFirst = shipper.timeline === undefined;
    const isReceived = shipper.receivedIndex >= file.index;
    if (!isFirst && isEnding && !isReceived) return this.drop(file);
    const isReady = isFirst
      ? isReceived || shipper.isFull || isEnding
      : shipper.shippedIndex >= file.index;
    const writer = isReady ? shipper.writer() : undefined;
    if (writer === undefined) return;
    const { timeline } = writer.run;
    if (isFirst)
      this.#context.logger.info("beginning a timeline", { timeline, revision: file.revision });
    this.#upload(writer, { request, file, entriesMs: shipper.timeUpTo(file.index) });
  }

  /**
   * Notes that a snapshot was stored. Call this before `Checker.stored`, since it asks the checker
   * whether the previous snapshot needed to be replaced.
   */
  stored(snapshot: Snapshot, shipper: Shipper | undefined): void {
    assert(this.#state.kind === "uploading", "only a snapshot under way is stored");
    const { status, settings, nowMs } = this.#context;
    const { request, file } = this.#state;
    const isFirst = request.settings !== undefined && shipper?.timeline === undefined;
    if (isFirst) shipper?.storedFirstSnapshot(snapshot);
    if (isFirst || request.settings === undefined) this.#noteComplete(request, file);
    status.lastSnapshotMs = snapshot.timeMs;
    this.#identity = file.identity;
    if (this.#checker.base !== undefined && this.#checker.needsSnapshot) {
      this.#repair.dueMs = nowMs + backoffMs(REPAIR_BACKOFF, this.#repair.count++);
    }
    this.#dueMs = request.askedMs + settings.snapshotIntervalMs;
    if (settings.isOnce) this.#againMs = Infinity;
    this.drop(file);
  }

  /** Called when a listing has found all objects that a restore of the latest state reads. */
  confirmed(): void {
    if (!this.#checker.needsSnapshot) this.resetBackoff();
  }

  /** Keeps earlier repairs from delaying a snapshot that is needed for a new reason. */
  resetBackoff(): void {
    const soonMs = this.#context.nowMs + REPAIR_BACKOFF.firstMs;
    this.#repair = { dueMs: Math.min(this.#repair.dueMs, soonMs), count: 0 };
  }

  #isRepairDue(): boolean {
    return this.#checker.needsSnapshot && this.#context.hasReached(this.#repair.dueMs);
  }

  #storeAlone(request: SnapshotRequest, file: SnapshotFile): void {
    const { settings, logger, keyId } = this.#context;
    const { base, needsSnapshot } = this.#checker;
    const { index, revision } = file;
    // Another server may have reached the same index and revision.
    const isRelated = compareChanges(file.identity, this.#identity).different === 0;
    const isAtBase = index === base?.index && revision === base.revision;
    if (isRelated && isAtBase && !needsSnapshot) {
      logger.info("nothing has changed since the last snapshot", { revision });
      this.#noteComplete(request, file);
      this.#dueMs = request.askedMs + settings.snapshotIntervalMs;
      return this.drop(file);
    }
    // Only a restore lowers the index or the revision, or raises the revision without the index.
    const isLater = base && index > base.index && revision >= base.revision;
    const run = this.#writer?.run;
    const goesOn = run?.id === base?.run.id && (isAtBase || isLater);
    if (run === undefined || !goesOn || !isRelated || run.keyId !== keyId) {
      this.#writer = settings.newWriter(request.clusterId);
    }
    this.#upload(this.#writer!, { request, file, entriesMs: 0 });
  }

  #upload(
    writer: RunWriter,
    {
      request,
      file,
      entriesMs,
    }: { request: SnapshotRequest; file: SnapshotFile; entriesMs: number },
  ): void {
    const { index, revision } = file;
    const { base, lastMs } = this.#checker;
    // The snapshot is dated after the previous object, even if this machine's clock is slow. If the
    // clock is off by `CLOCK_ERROR_MS_MAX` or more, that is done only if the index is that of the
    // previous snapshot.
    const isNear = lastMs < file.timeMs + CLOCK_ERROR_MS_MAX || index === base?.index;
    const timeMs = Math.max(file.timeMs, entriesMs, isNear ? lastMs + 1 : 0);
    const facts = { index, revision, timeMs, settings: request.settings, identity: file.identity };
    this.#context.emit({ kind: "put-snapshot", writer, file, facts });
    this.#state = { kind: "uploading", request, file };
  }

  #noteComplete({ askedMs }: SnapshotRequest, { revision }: SnapshotFile): void {
    const { status } = this.#context;
    [status.completeMs, status.revision] = [askedMs, revision];
  }

  drop(file: SnapshotFile): void {
    this.#context.emit({ kind: "discard", file });
    this.#state = { kind: "idle" };
  }
}
