import { assert, unreachable } from "../../../common/base/index.ts";
import { isRequest } from "../../../wire/proto/index.ts";
import type { Context } from "./context.ts";
import type { Batch, Failure, Found, SnapshotFile } from "./events.ts";
import { Follower } from "./follower.ts";
import { type Move, Rounds } from "./rounds.ts";
import { Shipper } from "./shipper.ts";
import type { Snapshotter } from "./snapshotter.ts";

/**
 * A later run needs a request to recognize the log, even if nothing was written in between. So a
 * new timeline's log begins with the last entry of its first snapshot. If that entry is not a
 * request, as after an election, the log begins this many entries earlier.
 */
const EARLIER_ENTRIES = 16;

/**
 * Why the backup has stopped reading from the members. `Backup` acts on the outcome once all that
 * was received is stored.
 */
export type Outcome =
  | { readonly kind: "gap" | "complete" | "stopped" }
  | { readonly kind: "other-cluster"; readonly clusterId: bigint }
  | { readonly kind: "failed"; readonly error: Error };

type State =
  | { readonly kind: "pausing"; readonly untilMs: number; readonly isForSnapshot: boolean }
  /**
   * Before a new timeline's first snapshot, the member has to show that it is up to date, or the
   * timeline would begin with stale data.
   */
  | { readonly kind: "confirming" }
  /** The first snapshot of a timeline is arriving. */
  | { readonly kind: "beginning" }
  /** `firstIndex` is the index of the timeline's first snapshot, if this connection fetched it. */
  | { readonly kind: "following"; readonly follower: Follower; readonly firstIndex?: number }
  /**
   * For a member that sends no log. `identifying`: it has to show that it is up to date. `copying`:
   * its snapshot is arriving.
   */
  | { readonly kind: "identifying" | "copying" }
  | { readonly kind: "ended"; readonly outcome: Outcome };

/** Gets entries and snapshots from the members, through one connection at a time. */
export class Source {
  /**
   * Uploads the timeline that the members' log continues. Undefined while there is no such
   * timeline.
   */
  shipper: Shipper | undefined;
  readonly #context: Context;
  readonly #snapshotter: Snapshotter;
  readonly #rounds: Rounds;
  #state: State = { kind: "pausing", untilMs: 0, isForSnapshot: false };
  #endpoint = "";
  #clusterId: bigint | undefined;
  /** Whether a member has ever accepted the user. Until then, a denial means a wrong setting. */
  #hasAccess = false;
  /** The index of the last received entry when the last snapshot without a log was taken. */
  #copiedIndex: number | undefined;

  constructor(context: Context, snapshotter: Snapshotter) {
    this.#context = context;
    this.#snapshotter = snapshotter;
    this.#rounds = new Rounds(context);
  }

  get outcome(): Outcome | undefined {
    return this.#state.kind === "ended" ? this.#state.outcome : undefined;
  }

  /**
   * No member sends its log now, and the backup waits until the next snapshot without a log is due.
   */
  get isWithoutLog(): boolean {
    return this.#state.kind === "pausing" && this.#state.isForSnapshot;
  }

  /** Continues the newest timeline of the destination, if that is possible. */
  open({ clusterId, newest }: Found): void {
    this.#clusterId = clusterId;
    this.beginTimeline();
    if (newest?.tail === undefined) return;
    const { tail, needed } = newest;
    const [{ index }, { revision }] = [tail.entries.at(-1)!, needed[0]!];
    this.shipper = new Shipper(this.#context, { clusterId: clusterId!, index, revision, tail });
  }

  beginTimeline(): void {
    this.shipper = undefined;
    this.#state = { kind: "pausing", untilMs: 0, isForSnapshot: false };
  }

  end(outcome: Outcome): void {
    const { status } = this.#context;
    if (status.mode === "following") status.mode = "searching";
    this.#context.emit({ kind: "disconnect" });
    this.#state = { kind: "ended", outcome };
  }

  advance(): void {
    const state = this.#state;
    if (state.kind === "following") return state.follower.advance();
    if (state.kind !== "pausing") return;
    // Finish storing a snapshot without a log first: the next member may begin a timeline, which
    // needs the snapshotter.
    if (this.shipper === undefined && !this.#snapshotter.isIdle) return;
    const isOver = this.#context.hasReached(state.untilMs);
    if (isOver || (state.isForSnapshot && this.#isCopyDue())) this.#moveOn();
  }

  received(batch: Batch): void {
    const state = this.#state;
    if (state.kind === "ended" || !this.#isOwn(batch.clusterId)) return;
    if (state.kind === "following") {
      const { follower, firstIndex } = state;
      if (!this.#needsEarlierEntries(batch, firstIndex)) return this.#follow(follower, batch);
      const index = Math.max(0, firstIndex! - EARLIER_ENTRIES - 1);
      this.#state = { ...state, follower: this.#followAfter(index) };
      return;
    }
    if (batch.confirmedIndex === 0) return this.#context.emit({ kind: "read" });
    this.#snapshotter.fetch(batch.clusterId, batch.settings);
    this.#state = { kind: "beginning" };
  }

  identified(clusterId: bigint): void {
    if (this.#state.kind === "ended" || !this.#isOwn(clusterId)) return;
    this.#snapshotter.fetch(clusterId, undefined);
    this.#state = { kind: "copying" };
  }

  fetched(file: SnapshotFile): void {
    const [context, { kind }] = [this.#context, this.#state];
    if (kind === "ended" && this.shipper === undefined) return this.#snapshotter.drop(file);
    this.#snapshotter.fetched(file);
    context.status.problems.delete("snapshot");
    if (kind === "beginning") {
      const { index, revision } = file;
      const start = { index: Math.max(0, index - 1), revision, snapshotIndex: index };
      this.shipper = new Shipper(context, { clusterId: this.#clusterId!, ...start });
      const follower = new Follower(context, this.shipper, this.#endpoint);
      this.#state = { kind: "following", follower, firstIndex: file.index };
    } else if (kind === "copying") {
      // No member is left that could continue the log, so retention may delete its timeline.
      if (context.status.mode === "snapshots") this.shipper = undefined;
      this.#copiedIndex = this.shipper?.receivedIndex;
      if (context.settings.isOnce) this.end({ kind: "complete" });
      else this.#move(this.#rounds.awaitSnapshot());
    }
  }

  fetchFailed(failure: Failure): void {
    const { status, logger, settings } = this.#context;
    const { kind } = this.#state;
    const isBesideLog = kind !== "beginning" && kind !== "copying";
    this.#snapshotter.fetchFailed({ isBesideLog });
    if (kind === "ended") return;
    if (kind === "copying" || isBesideLog) status.failures++;
    if (!isBesideLog) return this.left(failure);
    if (settings.isOnce) return this.end({ kind: "failed", error: new Error(failure.text) });
    status.problems.set("snapshot", `cannot take a snapshot: ${failure.text}`);
    logger.warn("cannot take a snapshot", { error: failure.text });
  }

  left(failure: Failure): void {
    const [state, endpoint] = [this.#state, this.#endpoint];
    if (state.kind === "ended") return;
    if (failure.kind === "denied" && !this.#hasAccess) {
      const advice = "a backup needs a user with the role root (--user)";
      const error = new Error(`${endpoint}: ${failure.text}; ${advice}`);
      return this.end({ kind: "failed", error });
    }
    // The member may lack the entries before its snapshot, if it was itself started from a snapshot
    // of its leader. Then ask again, for the entries after the snapshot only.
    const firstIndex = state.kind === "following" ? state.firstIndex : undefined;
    if (
      failure.kind === "log-lost" &&
      firstIndex !== undefined &&
      this.shipper!.tail.length === 0
    ) {
      this.#state = { kind: "following", follower: this.#followAfter(firstIndex) };
      return;
    }
    this.#rounds.failed(endpoint, failure);
    this.#moveOn();
  }

  /** Whether a new timeline's log would begin at `firstIndex`, with an entry that is no request. */
  #needsEarlierEntries({ entries: [first] }: Batch, firstIndex: number | undefined): boolean {
    if (first === undefined || first.index !== firstIndex || first.index === 1) return false;
    return this.shipper!.tail.length === 0 && !isRequest(first);
  }

  /** Lets a new timeline, which has no entries yet, begin after another index. */
  #followAfter(index: number): Follower {
    this.shipper!.skipTo(index);
    return new Follower(this.#context, this.shipper!, this.#endpoint);
  }

  #follow(follower: Follower, batch: Batch): void {
    const progress = follower.receive(batch);
    if (progress.kind === "log-lost") return this.left(progress);
    if (progress.kind !== "none") this.#rounds.served();
    if (progress.kind !== "complete") return;
    if (this.#snapshotter.isDueBeside(this.shipper!)) {
      this.#snapshotter.fetch(batch.clusterId, batch.settings);
    }
    // `--once` ends here only if no snapshot is under way, because a snapshot still needs the
    // entries up to its own index.
    if (this.#context.settings.isOnce && this.#snapshotter.isIdle) this.end({ kind: "complete" });
  }

  #moveOn(): void {
    const hasLog = this.shipper !== undefined;
    this.#move(this.#rounds.next({ hasLog, isSnapshotDue: () => this.#isCopyDue() }));
  }

  #move(move: Move): void {
    const { status, logger } = this.#context;
    switch (move.kind) {
      case "follow":
        return this.#askForLog(move.endpoint);
      case "copy":
        this.#connect(move.endpoint);
        this.#state = { kind: "identifying" };
        return this.#context.emit({ kind: "identify" });
      case "pause":
        this.#state = { ...move, kind: "pausing" };
        return this.#context.emit({ kind: "disconnect" });
      case "begin-timeline": {
        status.gaps++;
        const what =
          "the log does not go on from the backup; a new timeline begins with a snapshot";
        logger.warn(what, { reason: move.reason });
        return this.end({ kind: "gap" });
      }
      case "give-up":
        return this.end({ kind: "failed", error: move.error });
      default:
        return unreachable(move);
    }
  }

  #askForLog(endpoint: string): void {
    const [context, shipper] = [this.#context, this.shipper];
    this.#connect(endpoint);
    if (shipper === undefined) {
      assert(this.#snapshotter.isIdle, "a timeline begins with its own snapshot");
      this.#state = { kind: "confirming" };
      return context.emit({ kind: "stream", fromIndex: 0 });
    }
    if (shipper.tail[0] !== undefined && isRequest(shipper.tail[0])) {
      this.#state = { kind: "following", follower: new Follower(context, shipper, endpoint) };
      return;
    }
    const text = "the backup has no entry by which to recognize the log";
    this.#rounds.failed(endpoint, { kind: "log-lost", text });
    this.#moveOn();
  }

  #connect(endpoint: string): void {
    this.#endpoint = endpoint;
    this.#context.emit({ kind: "connect", endpoint });
  }

  /**
   * Whether a snapshot without a log is due. It waits until all received entries are stored. The
   * first one after the log has ended is due at once.
   */
  #isCopyDue(): boolean {
    const { shipper } = this;
    if (shipper?.isEmpty === false) return false;
    const endsWithLog = shipper !== undefined && shipper.receivedIndex !== this.#copiedIndex;
    return this.#snapshotter.isDueAlone({ endsWithLog });
  }

  #isOwn(clusterId: bigint): boolean {
    if (clusterId !== (this.#clusterId ??= clusterId)) {
      this.end({ kind: "other-cluster", clusterId });
      return false;
    }
    // The retention setting is recorded only now, when the destination is known to belong to this
    // cluster.
    if (!this.#hasAccess) this.#context.emit({ kind: "remember" });
    this.#hasAccess = true;
    return true;
  }
}
