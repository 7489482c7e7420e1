import type { Logger } from "../../common/observe/index.ts";
import { type Entry, isRequest } from "../../wire/proto/index.ts";
import { isSameEntry, RunWriter, type Snapshot, type Tip } from "../../storage/archive/index.ts";
import type { Destination } from "./destination.ts";
import { type Batch, type Link, LogLost } from "./link.ts";
import { Shipper } from "./shipper.ts";
import { ageMsOf, fetchSnapshot, type SnapshotFile } from "./snapshot-file.ts";
import type { Status } from "./status.ts";

/**
 * A timeline takes so many entries from before its first snapshot along. One of them is nearly
 * always a request, at which a later run can continue even if nothing was written in between.
 */
const EARLIER_ENTRIES = 16;
const SNAPSHOT_AGAIN_MS = 60_000;

export interface FollowerOptions {
  readonly destination: Destination;
  readonly status: Status;
  readonly logger: Logger;
  readonly uploadIntervalMs: number;
  readonly snapshotIntervalMs: number;
  readonly tempDir: string;
  readonly isOnce: boolean;
  /** Rejects if the destination belongs to another cluster. */
  readonly checkCluster: (id: bigint) => Promise<void>;
  /** Ends the backup with an error. */
  readonly fail: (error: unknown) => void;
}

/** Keeps one timeline up to date, through any number of links. */
export class Follower {
  /** Whether the last link has got as far as the entry behind the backup's last one. */
  hasFollowed = false;
  readonly #options: FollowerOptions;
  readonly #earlier: { readonly tip: Tip; readonly snapshot: Snapshot } | undefined;
  /** The last request that was received, and the entries behind it. */
  #tail: readonly Entry[];
  #shipper: Shipper | undefined;
  #snapshotting: Promise<void> | undefined;
  /** On the clock of `performance.now()`, which does not jump. */
  #snapshotDueMs: number;

  /** Without `earlier`, it begins a timeline. */
  constructor(options: FollowerOptions, earlier?: { tip: Tip; snapshot: Snapshot }) {
    this.#options = options;
    this.#earlier = earlier;
    this.#snapshotDueMs = this.#dueAfter(earlier?.snapshot.timeMs ?? Date.now());
    this.#tail = earlier?.tip.entries ?? [];
  }

  get hasBegun(): boolean {
    return this.#earlier !== undefined || this.#shipper !== undefined;
  }

  /** Ships the member's log until the link fails, or with `isOnce` until the log's end. */
  async follow(link: Link): Promise<void> {
    this.hasFollowed = false;
    if (!this.hasBegun) return this.#begin(link);
    const [first] = this.#tail;
    if (first === undefined || !isRequest(first)) {
      throw new LogLost("the backup has no entry by which to recognize the log");
    }
    const last = this.#tail.at(-1);
    try {
      await this.#read(link, first.index);
    } catch (error) {
      // A member that got a snapshot from its leader may have the last entry, but not the next.
      if (error instanceof LogLost && this.#tail.at(-1) === last) this.hasFollowed = false;
      throw error;
    }
  }

  /** Resolves when all that was received is stored. */
  async close(): Promise<void> {
    this.#shipper?.close();
    await Promise.all([this.#shipper?.done, this.#snapshotting]);
  }

  async #begin(link: Link): Promise<void> {
    const { destination, tempDir, checkCluster, logger, fail } = this.#options;
    const { clusterId, settings } = await confirmation(link);
    await checkCluster(clusterId);
    const file = await fetchSnapshot(link.snapshot(), tempDir);
    const writer = new RunWriter(destination.archive, clusterId);
    logger.info("beginning a timeline", { timeline: writer.run.id, revision: file.revision });
    const from = Math.max(1, file.index - EARLIER_ENTRIES);
    const shipper = this.#newShipper(writer, { index: from - 1, revision: file.revision });
    this.#inBackground(this.#store(shipper, file, settings).catch(fail));
    try {
      await this.#read(link, from);
    } catch (error) {
      // The member may itself have begun with a snapshot of its leader.
      if (!(error instanceof LogLost) || this.#tail.length > 0) throw error;
      shipper.skipTo(file.index);
      await this.#read(link, file.index + 1);
    }
  }

  async #read(link: Link, from: number): Promise<void> {
    const { checkCluster, status, logger, isOnce } = this.#options;
    let known = this.#tail;
    let confirmedIndex = Infinity;
    for await (const batch of link.entries(from)) {
      await checkCluster(batch.clusterId);
      const entries = batch.entries.slice(known.length);
      known = stillToMatch(known, batch);
      if (known.length > 0) continue;
      const shipper = this.#shipper ?? this.#continue(batch.clusterId);
      if (!this.hasFollowed) logger.info("following the log", { endpoint: link.endpoint });
      status.isFollowing = this.hasFollowed = true;
      status.isSnapshotsOnly = false;
      status.problems.delete("cluster");
      const last = entries.findLastIndex(isRequest);
      this.#tail = last < 0 ? [...this.#tail, ...entries] : entries.slice(last);
      await shipper.add(entries, batch.revision);
      confirmedIndex = batch.confirmedIndex || confirmedIndex;
      if (shipper.receivedIndex < confirmedIndex) continue;
      confirmedIndex = Infinity;
      shipper.markComplete();
      if (this.#isSnapshotDue(shipper)) this.#inBackground(this.#snapshot(link, shipper, batch));
      // A snapshot that is under way needs the entries up to its own index.
      if (isOnce && this.#snapshotting === undefined) return;
    }
  }

  #continue(clusterId: bigint): Shipper {
    const { destination, logger } = this.#options;
    const { tip, snapshot } = this.#earlier!;
    const { index } = tip.entries.at(-1)!;
    logger.info("continuing a timeline", { timeline: tip.run.timeline, index });
    const writer = new RunWriter(destination.archive, clusterId, tip);
    return this.#newShipper(writer, { index, revision: snapshot.revision });
  }

  #newShipper(writer: RunWriter, start: { index: number; revision: number }): Shipper {
    const { destination, status, uploadIntervalMs: intervalMs, fail } = this.#options;
    const snapshot = this.#earlier?.snapshot;
    this.#shipper = new Shipper({ writer, destination, status, intervalMs, start, snapshot });
    this.#shipper.done.catch(fail);
    return this.#shipper;
  }

  #isSnapshotDue({ snapshot, receivedIndex }: Shipper): boolean {
    if (snapshot === undefined || this.#snapshotting !== undefined) return false;
    return receivedIndex > snapshot.index && performance.now() >= this.#snapshotDueMs;
  }

  #dueAfter(snapshotMs: number): number {
    return performance.now() + this.#options.snapshotIntervalMs - ageMsOf(snapshotMs);
  }

  /** Entries go on meanwhile, also from another member. */
  async #snapshot(link: Link, shipper: Shipper, { settings }: Batch): Promise<void> {
    const { tempDir, status, logger, isOnce, fail } = this.#options;
    try {
      await this.#store(shipper, await fetchSnapshot(link.snapshot(), tempDir), settings);
    } catch (error) {
      if (isOnce) return fail(error);
      status.failures++;
      logger.warn("cannot take a snapshot", { endpoint: link.endpoint, error });
      this.#snapshotDueMs = performance.now() + SNAPSHOT_AGAIN_MS;
    }
  }

  async #store(shipper: Shipper, file: SnapshotFile, settings: Batch["settings"]): Promise<void> {
    const { destination, isOnce } = this.#options;
    await shipper.putSnapshot(file, settings).finally(() => file.close());
    this.#snapshotDueMs = isOnce ? Infinity : this.#dueAfter(file.timeMs);
    if (!isOnce) await destination.prune();
  }

  #inBackground(snapshotting: Promise<void>): void {
    this.#snapshotting = snapshotting.finally(() => (this.#snapshotting = undefined));
  }
}

/** Waits until the member is up to date, so that a timeline does not begin in the past. */
async function confirmation(link: Link): Promise<Batch> {
  for await (const batch of link.entries(0)) if (batch.confirmedIndex > 0) return batch;
  throw new Error("the member has ended the stream");
}

/**
 * The known entries that the member has yet to send. Index, term and cluster id may all repeat
 * after a restore, so only the bytes show that this is the same log. Throws `LogLost`.
 */
function stillToMatch(known: readonly Entry[], batch: Batch): readonly Entry[] {
  const { entries, confirmedIndex } = batch;
  const other = known.find((entry, at) => at < entries.length && !isSameEntry(entry, entries[at]!));
  if (other !== undefined) throw new LogLost(`the member has another entry ${other.index}`);
  const last = known.at(-1)?.index ?? 0;
  if (confirmedIndex > 0 && confirmedIndex < last) {
    throw new LogLost(`the log of the cluster ends at entry ${confirmedIndex}, before ${last}`);
  }
  return known.slice(entries.length);
}
