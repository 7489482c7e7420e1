import { assert, DamageError } from "../../../common/base/index.ts";
import {
  type Failure,
  fail,
  type HardState,
  type Message,
  type Snapshot,
} from "../../../wire/proto/index.ts";
import type { Db } from "../../../storage/bolt/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { MemoryStorage, RawNode } from "../../raft/index.ts";
import type { Applier } from "../writes/applier.ts";
import type { Compactor } from "./compactor.ts";
import type { DiskMonitor } from "../health/disk-monitor.ts";
import type { HistoryGuard } from "../history/history-guard.ts";
import type { Slicer } from "../work/slices.ts";
import type { LogSnapshotter } from "./log-snapshotter.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageCommitter } from "./page-committer.ts";
import type {
  BasicLogger,
  LogPort,
  PageFilePort,
  ReceivedFile,
  ReceivedPort,
  SnapshotSink,
  ReceivedState,
  TimePort,
} from "../ports.ts";

/** How often to check whether the replaced state is still being read. */
const READ_LOOK_MS = 100;

export interface ReceivedSnapshotsOptions {
  readonly received: ReceivedPort;
  readonly log: LogPort;
  readonly pageFile: PageFilePort;
  readonly time: TimePort;
  readonly logger: BasicLogger;
  readonly metrics: MemberMetrics;
  readonly state: State;
  readonly db: Db;
  readonly storage: MemoryStorage;
  readonly pages: Pick<PageCommitter, "flush" | "restart">;
  readonly compactor: Pick<Compactor, "restart">;
  readonly logSnapshotter: Pick<LogSnapshotter, "restart" | "settled" | "snapshotIndex">;
  readonly diskMonitor: Pick<DiskMonitor, "isStalled">;
  readonly applier: Pick<Applier, "alone">;
  readonly historyGuard: Pick<HistoryGuard, "admitsSnapshot">;
  readonly ownSlicer: Pick<Slicer, "retry">;
  readonly stopProcess: (error: unknown) => void;
  readonly isStopped: () => boolean;
  readonly node: Pick<RawNode, "restoringIndex" | "step">;
  readonly events: {
    /** The snapshot has replaced the state. */
    snapshotInstalled(): void;
  };
  readonly wake: () => void;
  readonly spawn: (work: Promise<unknown>) => void;
}

/**
 * Snapshots that a leader sends. A received page file is first restored to a second state, beside
 * the one that serves. Then raft gets the message. When a Ready contains the snapshot, it is
 * installed: first the log records it, together with the hard state that commits it; then the file
 * takes the name of the old one; then, within one turn, the second state replaces the first. A
 * start after a crash completes the steps that are missing.
 */
export class ReceivedSnapshots {
  readonly #options: ReceivedSnapshotsOptions;
  /** The snapshot that is being received. */
  #arriving: Arrival | undefined;
  /** A snapshot was received, and is being restored and offered to raft. */
  #isSettling = false;
  /** The snapshot that raft has accepted, until it is installed. */
  #accepted: { readonly index: number; readonly restored: ReceivedState } | undefined;
  /** When the latest part of a snapshot arrived. */
  #heardAt = Number.NEGATIVE_INFINITY;

  constructor(options: ReceivedSnapshotsOptions) {
    this.#options = options;
  }

  /** Whether a part of a snapshot has arrived since this time, or one is being installed. */
  isActiveSince(time: number): boolean {
    return this.#heardAt >= time || this.#isSettling || this.#accepted !== undefined;
  }

  /**
   * Begins to receive a snapshot. It replaces one that is still arriving, because the sender of
   * that may have crashed. Refused while a received snapshot is not installed, and while the disk
   * is stalled: each attempt would leave another file call hanging.
   */
  receive(message: Message): SnapshotSink | Failure {
    const { isStopped, received, time, diskMonitor } = this.#options;
    if (isStopped()) return fail("stopped");
    if (diskMonitor.isStalled) return fail("diskStalled");
    if (this.#isSettling || this.#accepted !== undefined) return fail("tooManyRequests");
    const begun = time.now();
    const arrival: Arrival = new Arrival(received.create(), {
      isWanted: () => this.#arriving === arrival && !isStopped(),
      heard: () => (this.#heardAt = time.now()),
      arrived: (file) => this.#settle(message, file, begun),
    });
    this.#arriving = arrival;
    return arrival;
  }

  async #settle(message: Message, file: ReceivedFile, begun: number): Promise<void> {
    this.#arriving = undefined;
    this.#isSettling = true;
    try {
      await this.#finish(file, message.snapshot!.meta.index, begun);
      await this.#offer(message);
    } finally {
      this.#isSettling = false;
    }
  }

  async #finish(file: ReceivedFile, index: number, begun: number): Promise<void> {
    const { time, metrics } = this.#options;
    const arrived = time.now();
    await file.finish(index);
    const now = time.now();
    metrics.storage.snapshotDbSync.observe((now - arrived) / 1000);
    metrics.storage.snapshotDbSave.observe((now - begun) / 1000);
  }

  /** Offers the snapshot to raft, and removes it if it is damaged or raft does not need it. */
  async #offer(message: Message): Promise<void> {
    const { received } = this.#options;
    const { index } = message.snapshot!.meta;
    let restored: ReceivedState | undefined;
    try {
      restored = await received.open(message.snapshot!);
      checkTerm(message);
      await this.#checkHistory(message, restored.state);
      this.#check(restored.state, index);
      // This must be set before `step`: the next Ready may contain the snapshot.
      this.#accepted = { index, restored };
      if (this.#step(message)) return;
    } catch (error) {
      await this.#discard(index, restored);
      throw error;
    }
    await this.#discard(index, restored);
  }

  /**
   * Gives raft the `snap` message. Returns whether raft has accepted the snapshot, which a later
   * Ready then contains.
   */
  #step(message: Message): boolean {
    const { node, wake } = this.#options;
    node.step(message);
    wake();
    return node.restoringIndex === message.snapshot!.meta.index;
  }

  /** Throws if the snapshot is of another history, since it could replace the only copy of this one. */
  async #checkHistory(message: Message, received: State): Promise<void> {
    const { historyGuard, ownSlicer, stopProcess } = this.#options;
    try {
      if (await ownSlicer.retry(() => historyGuard.admitsSnapshot(message, received))) return;
    } catch (error) {
      // Any other damage may be that of the received file.
      if (error instanceof DamageError && error.part === "history") stopProcess(error);
      throw error;
    }
    throw new Error("the snapshot is of another history than this member's");
  }

  #check({ storedIndex }: State, index: number): void {
    if (this.#options.isStopped()) throw new Error(fail("stopped").message);
    if (storedIndex >= index) return;
    throw new Error(`the database ends at entry ${storedIndex}, before the snapshot at ${index}`);
  }

  async #discard(index: number, restored: ReceivedState | undefined): Promise<void> {
    this.#accepted = undefined;
    await restored?.close();
    await this.#options.received.discard(index);
  }

  /** A Ready contains the snapshot: makes it durable, and then the state of this member. */
  async install(snapshot: Snapshot, hardState: HardState): Promise<void> {
    const { applier, logger, logSnapshotter, metrics, state } = this.#options;
    const { meta } = snapshot;
    const accepted = this.#accepted;
    assert(accepted?.index === meta.index, "raft asks for the snapshot that it was given");
    const facts = () => ({
      "current-snapshot-index": logSnapshotter.snapshotIndex,
      "current-applied-index": state.appliedIndex,
      "incoming-leader-snapshot-index": meta.index,
      "incoming-leader-snapshot-term": meta.term,
    });
    logger.info("applying snapshot", facts());
    metrics.storage.snapshotsApplying++;
    await applier.alone(() => this.#install(snapshot, hardState, accepted.restored));
    metrics.storage.snapshotsApplying--;
    this.#accepted = undefined;
    logger.info("applied snapshot", facts());
  }

  async #install(snapshot: Snapshot, hardState: HardState, restored: ReceivedState): Promise<void> {
    const { pages, logSnapshotter, log } = this.#options;
    // Commits and snapshot records that are under way must end first: neither a write to the old
    // page file nor a record with a lower index may follow the installation.
    await pages.flush();
    await logSnapshotter.settled();
    await log.installSnapshot(snapshot, hardState);
    await restored.adopt();
    this.#exchange(snapshot, restored);
  }

  /** Replaces the state within one turn, so that no request sees a part of it. */
  #exchange(snapshot: Snapshot, restored: ReceivedState): void {
    const { state, db, storage, pages, compactor, logSnapshotter, pageFile } = this.#options;
    const old = pageFile.open();
    restored.use();
    db.replaceWith(restored.db);
    const isRead = state.replaceWith(restored.state, snapshot.meta);
    pages.restart();
    storage.applySnapshot(snapshot);
    logSnapshotter.restart(snapshot.meta.index);
    compactor.restart();
    this.#options.events.snapshotInstalled();
    this.#options.spawn(this.#closeWhen(() => !isRead(), old));
  }

  /** Closes the old file after the reads that still use it. */
  async #closeWhen(isDone: () => boolean, old: { close(): void }): Promise<void> {
    while (!isDone()) await this.#options.time.sleep(READ_LOOK_MS);
    old.close();
  }

  /** Accepts no more data, and closes a snapshot that is not installed. */
  async stop(): Promise<void> {
    this.#arriving = undefined;
    await this.#accepted?.restored.close();
    this.#accepted = undefined;
  }
}

/**
 * Throws if the sender was deposed before it read its page file. This member would have committed
 * entries of a later term than its own, and would take the late appends of its term for another
 * history.
 */
function checkTerm({ term: led, snapshot }: Message): void {
  const { term } = snapshot!.meta;
  if (term > led)
    throw new Error(`the snapshot is of term ${term}, but its sender led term ${led}`);
}

interface ArrivalOwner {
  isWanted(): boolean;
  heard(): void;
  arrived(file: ReceivedFile): Promise<void>;
}

/** Receives the page file of a snapshot. */
class Arrival implements SnapshotSink {
  readonly #file: Promise<ReceivedFile>;
  readonly #owner: ArrivalOwner;

  constructor(file: Promise<ReceivedFile>, owner: ArrivalOwner) {
    this.#file = file;
    this.#owner = owner;
    // `write`, `finish` and `abort` report this error.
    file.catch(() => {});
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#owner.heard();
    const file = await this.#wantedFile();
    await file.write(bytes);
  }

  async finish(): Promise<void> {
    await this.#owner.arrived(await this.#wantedFile());
  }

  async #wantedFile(): Promise<ReceivedFile> {
    const file = await this.#file;
    if (!this.#owner.isWanted()) throw new Error("another snapshot arrives, or the member stops");
    return file;
  }

  async abort(): Promise<void> {
    const file = await this.#file.catch(() => undefined);
    await file?.abort();
  }
}
