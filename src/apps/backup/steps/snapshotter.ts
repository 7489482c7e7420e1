import { assert } from "../../../common/base/index.ts";
import {
  CLOCK_ERROR_MS_MAX,
  type ReplaySettings,
  type RunWriter,
  type Snapshot,
} from "../../../storage/archive/index.ts";
import type { Checker } from "./checker.ts";
import type { Context } from "./context.ts";
import type { SnapshotFile } from "./events.ts";
import type { Shipper } from "./shipper.ts";

/** The pause after a snapshot that failed beside the log. */
const AGAIN_MS = 60_000;
/** A snapshot costs the member much, so the pause grows while snapshots do not mend the backup. */
const REPAIR_MS = { first: 5_000, most: 15 * 60_000 };

/** `settings` is undefined for a member that sends no log. */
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

/** Says when a snapshot is due, and takes one at a time from the member to the destination. */
export class Snapshotter {
  readonly #context: Context;
  readonly #checker: Checker;
  #state: State = { kind: "idle" };
  /** When the interval ends, and when a failure or a mend allows the next snapshot. */
  #dueMs = -Infinity;
  #againMs = -Infinity;
  #repair = { dueMs: -Infinity, pauseMs: REPAIR_MS.first };
  /** The run for snapshots without a log. */
  #writer: RunWriter | undefined;

  constructor(context: Context, checker: Checker) {
    this.#context = context;
    this.#checker = checker;
  }

  get isIdle(): boolean {
    return this.#state.kind === "idle";
  }

  inherit({ timeMs }: Snapshot): void {
    const { clocks, settings, status } = this.#context;
    // A time from a clock that was ahead must not put the next snapshot off.
    this.#dueMs = clocks.nowMs + settings.snapshotIntervalMs - Math.abs(clocks.wallMs - timeMs);
    status.lastSnapshotMs = timeMs;
  }

  isDueBeside(shipper: Shipper): boolean {
    const { base } = this.#checker;
    if (!this.isIdle || !this.#context.hasReached(this.#againMs)) return false;
    // Until this timeline has the newest snapshot, a restore would ask which one is meant.
    if (base === undefined || base.run.timeline !== shipper.timeline) return true;
    const hasNews = shipper.receivedIndex > base.index;
    return this.#isRepairDue() || (hasNews && this.#context.hasReached(this.#dueMs));
  }

  /** With `endsWithLog`, the backup ends with a log that no member sends any more. */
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

  /** With `isEnding`, the shipper gets no more entries. */
  advance(shipper: Shipper | undefined, { isEnding }: { readonly isEnding: boolean }): void {
    if (this.#state.kind !== "waiting") return;
    const { request, file } = this.#state;
    if (request.settings === undefined) return this.#storeAlone(request, file);
    assert(shipper !== undefined, "a snapshot with a log has a timeline");
    // The first snapshot of a timeline takes its time from the entries before it. A later one goes
    // after those entries, or not at all: ahead of them it would look like a gap.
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

  /** Call it before the checker learns of the snapshot. */
  stored(snapshot: Snapshot, shipper: Shipper | undefined): void {
    assert(this.#state.kind === "uploading", "only a snapshot under way is stored");
    const { status, settings, nowMs } = this.#context;
    const { request, file } = this.#state;
    const isFirst = request.settings !== undefined && shipper?.timeline === undefined;
    if (isFirst) shipper?.storedFirstSnapshot(snapshot);
    if (isFirst || request.settings === undefined) this.#noteComplete(request, file);
    status.lastSnapshotMs = snapshot.timeMs;
    if (this.#checker.base !== undefined && this.#checker.needsSnapshot) {
      const { pauseMs } = this.#repair;
      this.#repair = { dueMs: nowMs + pauseMs, pauseMs: Math.min(2 * pauseMs, REPAIR_MS.most) };
    }
    this.#dueMs = request.askedMs + settings.snapshotIntervalMs;
    if (settings.isOnce) this.#againMs = Infinity;
    this.drop(file);
  }

  /** A list has seen all that the latest state needs. */
  confirmed(): void {
    if (!this.#checker.needsSnapshot) this.#repair.pauseMs = REPAIR_MS.first;
  }

  #isRepairDue(): boolean {
    return this.#checker.needsSnapshot && this.#context.hasReached(this.#repair.dueMs);
  }

  #storeAlone(request: SnapshotRequest, file: SnapshotFile): void {
    const { settings, logger, keyId } = this.#context;
    const { base, needsSnapshot } = this.#checker;
    const { index, revision } = file;
    if (index === base?.index && revision === base.revision && !needsSnapshot) {
      logger.info("nothing has changed since the last snapshot", { revision });
      this.#noteComplete(request, file);
      this.#dueMs = request.askedMs + settings.snapshotIntervalMs;
      return this.drop(file);
    }
    // Only a restore makes a cluster go back, and it begins a timeline.
    const run = this.#writer?.run;
    const goesOn =
      base && run?.id === base.run.id && index >= base.index && revision >= base.revision;
    if (run === undefined || !goesOn || run.keyId !== keyId) {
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
    // If this machine's clock is behind, the snapshot must not seem older than what it follows.
    const isNear = lastMs < file.timeMs + CLOCK_ERROR_MS_MAX || index === base?.index;
    const timeMs = Math.max(file.timeMs, entriesMs, isNear ? lastMs + 1 : 0);
    const facts = { index, revision, timeMs, settings: request.settings };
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
