import { assert } from "../../../common/base/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { confStateOf, idToHex, type ClusterMember } from "../../../state/cluster/index.ts";
import type { MemoryStorage, RawNode } from "../../raft/index.ts";
import type { LogSize } from "./log-size.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageCommitter } from "./page-committer.ts";
import type { FullLogger, LogPort, TimePort } from "../ports.ts";
import type { SentSnapshots } from "./sent-snapshots.ts";

/** The content of a `.snap` file: the members and the version, in the format of etcd's v2 store. */
export type SnapshotData = (
  members: readonly ClusterMember[],
  version: string,
  removedIds: readonly bigint[],
) => Uint8Array;

export interface LogSnapshotterOptions {
  readonly state: State;
  readonly storage: MemoryStorage;
  readonly node: Pick<RawNode, "status">;
  readonly log: LogPort;
  readonly memberId: bigint;
  readonly logger: FullLogger;
  readonly time: TimePort;
  readonly metrics: MemberMetrics;
  readonly logSize: LogSize;
  /** The index of the newest snapshot record of the log. */
  readonly snapshotIndex: number;
  /**
   * The index of an entry of an old etcd that other members could not apply. The log is cut after
   * it as soon as possible, so that they get a snapshot instead.
   */
  readonly unsendableIndex?: number;
  readonly snapshotData: SnapshotData;
  readonly snapshotEntries: number;
  readonly snapshotBytes: number;
  readonly snapshotCatchUpEntries: number;
  readonly snapshotCatchUpBytes: number;
  /** Resolves when everything applied before the call is in the durable page file. */
  readonly committed: () => Promise<void>;
  readonly pages: Pick<PageCommitter, "durable">;
  readonly sentSnapshots: Pick<SentSnapshots, "heldIndex" | "releaseLargeHolds">;
  readonly isStopped: () => boolean;
  readonly spawn: (work: Promise<unknown>) => void;
}

/**
 * Adds a snapshot record to the log after a number of entries or bytes. A restart reads the log
 * only from the last record. Entries before the record are removed from memory, except some for
 * members that are a little behind. Requests are served meanwhile.
 */
export class LogSnapshotter {
  readonly #options: LogSnapshotterOptions;
  readonly #logged: LogSize;
  #snapshotIndex: number;
  /** Entries up to this index stay in memory only if a receiver of a snapshot needs them. */
  #catchUpIndex = 0;
  #unsendableIndex: number;
  #saving: Promise<void> | undefined;

  constructor(options: LogSnapshotterOptions) {
    this.#options = options;
    this.#logged = options.logSize;
    this.#snapshotIndex = options.snapshotIndex;
    this.#unsendableIndex = options.unsendableIndex ?? 0;
  }

  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** A snapshot of the leader has replaced all entries up to the index. */
  restart(index: number): void {
    assert(this.#saving === undefined, "no snapshot record is being made");
    this.#snapshotIndex = index;
    this.#logged.release(index);
  }

  /** Cuts the log after this entry soon, so that members which lack it get a snapshot instead. */
  withhold(index: number): void {
    this.#unsendableIndex = Math.max(this.#unsendableIndex, index);
  }

  maybeSave(): void {
    const { state, snapshotEntries, snapshotBytes, spawn } = this.#options;
    const { appliedIndex, appliedTerm } = state;
    if (this.#saving !== undefined || appliedIndex === this.#snapshotIndex) return;
    // No record is made while the log is replayed. The member list is then that of a later entry,
    // and etcd 3.5 would start from it.
    if (appliedIndex < state.storedIndex) return;
    const isDue =
      state.wantsSnapshot ||
      (this.#snapshotIndex < this.#unsendableIndex && this.#unsendableIndex <= appliedIndex) ||
      appliedIndex - this.#snapshotIndex > snapshotEntries ||
      this.#logged.bytesAfter(this.#snapshotIndex) > snapshotBytes;
    if (!isDue) return;
    this.#options.logger.info("triggering snapshot", {
      "local-member-id": idToHex(this.#options.memberId),
      "local-member-applied-index": appliedIndex,
      "local-member-snapshot-index": this.#snapshotIndex,
      "local-member-snapshot-count": snapshotEntries,
      "snapshot-forced": state.wantsSnapshot,
    });
    state.wantsSnapshot = false;
    this.#saving = this.#save(appliedIndex, appliedTerm);
    spawn(this.#saving);
  }

  /**
   * Removes the entries from memory that no member needs any more. Call this also when `heldIndex`
   * has grown: held entries may fill so much memory that writes are refused, and then no further
   * snapshot record is made.
   */
  dropEntries(): void {
    const { storage, logger, sentSnapshots } = this.#options;
    const from = Math.min(this.#catchUpIndex, sentSnapshots.heldIndex);
    storage.compact(Math.max(1, from));
    logger.debug("compacted Raft logs", { "compact-index": Math.max(1, from) });
    this.#logged.release(from);
  }

  /** Resolves when no snapshot record is being written. */
  async settled(): Promise<void> {
    await this.#saving;
  }

  /**
   * Writes a snapshot record, and then drops old entries. The record promises that the page file
   * contains all entries up to it, so the page file is committed first.
   */
  async #save(index: number, term: number): Promise<void> {
    const { storage, log, logger, time, metrics, state } = this.#options;
    const { members } = state;
    const confState = confStateOf(members.allKnown());
    const marshalling = time.now();
    const data = this.#options.snapshotData(
      members.allKnown(),
      members.version,
      members.removedIds(),
    );
    metrics.storage.snapshotMarshal.observe((time.now() - marshalling) / 1000);
    await this.#options.committed();
    if (this.#options.isStopped()) {
      this.#saving = undefined;
      return;
    }
    assert(
      this.#options.pages.durable.index >= index,
      "the log is released behind the page file only",
    );
    const snapshot = storage.createSnapshot(index, confState, data);
    assert(snapshot !== undefined, "snapshots go forward");
    const begun = time.now();
    await log.saveSnapshot({ ...snapshot.meta, index, term }, data);
    metrics.storage.snapshotSave.observe((time.now() - begun) / 1000);
    await log.release(index);
    this.#snapshotIndex = index;
    this.#catchUpIndex = this.#catchUpFrom(index);
    this.#options.sentSnapshots.releaseLargeHolds(this.#logged);
    this.dropEntries();
    this.#saving = undefined;
    logger.info("saved snapshot to disk", { "snapshot-index": index });
  }

  /** The index after which entries stay in memory at a snapshot record, for followers that lag. */
  #catchUpFrom(snapshotIndex: number): number {
    const { snapshotCatchUpEntries, snapshotCatchUpBytes } = this.#options;
    const within = this.#logged.indexWithin(snapshotCatchUpBytes);
    const usual = Math.max(snapshotIndex - snapshotCatchUpEntries, within);
    const wanted = Math.min(usual, ...this.#matchesOfCatchingUp(usual));
    return Math.min(snapshotIndex, Math.max(wanted, this.#unsendableIndex));
  }

  /**
   * The last entry of each member that is being sent the log, and has yet to be sent the entries up
   * to `index`. Without those entries, it would have to begin again with a snapshot. A member is
   * left out if it lacks more than the log usually has before a record. So a member that falls
   * further and further behind at most doubles the log in memory.
   */
  #matchesOfCatchingUp(index: number): number[] {
    const { node, snapshotEntries, snapshotCatchUpEntries } = this.#options;
    const { snapshotBytes, snapshotCatchUpBytes } = this.#options;
    return [...node.status().progress.values()]
      .filter(({ state, next }) => state === "replicate" && next <= index)
      .map(({ match }) => match)
      .filter((match) => this.#snapshotIndex - match <= snapshotEntries + snapshotCatchUpEntries)
      .filter((match) => this.#logged.bytesAfter(match) <= snapshotBytes + snapshotCatchUpBytes);
  }
}
