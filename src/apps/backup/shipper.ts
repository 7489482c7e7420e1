import { deferred } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";
import { type Entry, entryTimeMs, isRequest } from "../../wire/proto/index.ts";
import type { ReplaySettings, RunWriter, Snapshot } from "../../storage/archive/index.ts";
import type { Destination } from "./destination.ts";
import type { SnapshotFile } from "./snapshot-file.ts";
import type { Status } from "./status.ts";

/** At this bound the stream is no longer read, and further entries wait in the member's log. */
export const BUFFER_BYTES_MAX = 32 * 1024 * 1024;
/** So many bytes are uploaded without waiting for the interval. */
const SEGMENT_BYTES = 4 * 1024 * 1024;
/** The memory of an entry beside its data. */
const ENTRY_BYTES = 160;

export interface ShipperOptions {
  readonly writer: RunWriter;
  readonly destination: Pick<Destination, "upload">;
  readonly status: Status;
  readonly intervalMs: number;
  /** The run begins behind this index, at no lower revision than this. */
  readonly start: { readonly index: number; readonly revision: number };
  /** The newest snapshot of the timeline. Without one, entries wait for `putSnapshot`. */
  readonly snapshot: Snapshot | undefined;
}

/** Entries that arrived together. */
interface Parcel {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly revision: number;
  readonly arrivedMs: number;
  /** With these entries the backup has all writes before this time; 0 if that is not known. */
  completeMs: number;
}

/** Buffers the entries of one run, and uploads them and its snapshots in a safe order. */
export class Shipper {
  /** Resolves after `close`, when all is stored. Rejects if the destination has failed for good. */
  readonly done: Promise<void>;
  snapshot: Snapshot | undefined;
  /** The last entry that was added. Invariant: shipped <= received. */
  receivedIndex: number;
  #shippedIndex: number;
  #shippedMs = 0;
  #revision: number;
  readonly #options: ShipperOptions;
  readonly #parcels: Parcel[] = [];
  #bytes = 0;
  #isClosed = false;
  #changed = deferred<void>();

  constructor(options: ShipperOptions) {
    this.#options = options;
    this.snapshot = options.snapshot;
    this.receivedIndex = this.#shippedIndex = options.start.index;
    this.#revision = options.start.revision;
    this.done = this.#ship();
  }

  /** Takes the next entries; `revision` is 0 or the one after them. Resolves when more may come. */
  async add(entries: readonly Entry[], revision: number): Promise<void> {
    if (entries.length === 0) return;
    const bytes = entries.reduce((sum, { data }) => sum + data.length + ENTRY_BYTES, 0);
    this.#revision = Math.max(this.#revision, revision);
    const parcel = { entries, bytes, revision: this.#revision, arrivedMs: Date.now() };
    this.#parcels.push({ ...parcel, completeMs: 0 });
    this.receivedIndex = entries.at(-1)!.index;
    this.#resize(bytes);
    await this.#until(() => !this.#isFull || this.#isClosed);
  }

  /** Goes on behind an index, in place of `start`. Only for a run without entries so far. */
  skipTo(index: number): void {
    this.receivedIndex = this.#shippedIndex = index;
    this.#notify();
  }

  /** Notes that the cluster has no entry beyond those that were added. */
  markComplete(): void {
    const last = this.#parcels.at(-1);
    if (last !== undefined) last.completeMs = Date.now();
    else if (this.snapshot !== undefined) this.#options.status.completeMs = Date.now();
  }

  /**
   * The first snapshot of a timeline goes before its entries, which are useless without it. A later
   * one goes after the entries before it, or not at all: ahead of them it would look like a gap.
   */
  async putSnapshot(file: SnapshotFile, settings: ReplaySettings): Promise<void> {
    const { writer, destination, status } = this.#options;
    const { index, revision } = file;
    const isFirst = this.snapshot === undefined;
    if (isFirst) {
      await this.#until(() => this.receivedIndex >= index || this.#isFull || this.#isClosed);
    } else {
      const isLost = (): boolean => this.#isClosed && this.receivedIndex < index;
      await this.#until(() => this.#shippedIndex >= index || isLost());
      if (isLost()) return;
    }
    const facts = { index, revision, timeMs: this.#timeOf(file), settings };
    this.snapshot = await destination.upload(() => writer.putSnapshot(file.chunks(), facts));
    if (isFirst) [status.revision, status.completeMs] = [revision, file.timeMs];
    this.#notify();
  }

  /** No more entries will come. The rest is uploaded without pauses. */
  close(): void {
    this.#isClosed = true;
    this.#notify();
  }

  get #isFull(): boolean {
    return this.#bytes >= BUFFER_BYTES_MAX;
  }

  async #ship(): Promise<void> {
    await this.#until(() => this.snapshot !== undefined);
    for (;;) {
      await this.#until(() => this.#parcels.length > 0 || this.#isClosed);
      if (this.#parcels.length === 0) return;
      let isDue = false;
      const timer = after(this.#options.intervalMs, () => {
        isDue = true;
        this.#notify();
      }).unref();
      await this.#shipSegment();
      await this.#until(() => isDue || this.#bytes >= SEGMENT_BYTES || this.#isClosed);
      timer.stop();
    }
  }

  async #shipSegment(): Promise<void> {
    const { writer, destination, status } = this.#options;
    let [count, bytes] = [0, 0];
    while (count < this.#parcels.length && bytes < SEGMENT_BYTES) {
      bytes += this.#parcels[count++]!.bytes;
    }
    const parcels = this.#parcels.slice(0, count);
    const entries = parcels.flatMap((parcel) => parcel.entries);
    const facts = { revision: parcels.at(-1)!.revision, ...timesOf(parcels) };
    await destination.upload(() => writer.putSegment(entries, facts));
    this.#parcels.splice(0, count);
    this.#shippedIndex = entries.at(-1)!.index;
    this.#shippedMs = facts.latestMs;
    status.revision = facts.revision;
    status.completeMs = parcels.findLast((one) => one.completeMs)?.completeMs ?? status.completeMs;
    this.#resize(-bytes);
  }

  /** If this machine's clock is behind the leader's, the snapshot must not seem older than it is. */
  #timeOf({ index, timeMs }: SnapshotFile): number {
    return this.#parcels
      .flatMap(({ entries }) => entries.filter((entry) => entry.index <= index && isRequest(entry)))
      .reduce(
        (most, { data }) => Math.max(most, entryTimeMs(data)),
        Math.max(timeMs, this.#shippedMs),
      );
  }

  #resize(bytes: number): void {
    this.#options.status.bufferedBytes = this.#bytes += bytes;
    this.#notify();
  }

  #notify(): void {
    this.#changed.resolve();
    this.#changed = deferred<void>();
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.#changed.promise;
  }
}

/** A request without a stamp, from a leader that is etcd, counts as made when it arrived. */
function timesOf(parcels: readonly Parcel[]): { earliestMs: number; latestMs: number } {
  let [earliestMs, latestMs] = [Infinity, 0];
  for (const { entries, arrivedMs } of parcels) {
    for (const entry of entries) {
      if (!isRequest(entry)) continue;
      const timeMs = entryTimeMs(entry.data) || arrivedMs;
      earliestMs = Math.min(earliestMs, timeMs);
      latestMs = Math.max(latestMs, timeMs);
    }
  }
  latestMs ||= parcels.at(-1)!.arrivedMs;
  return { earliestMs: Math.min(earliestMs, latestMs), latestMs };
}
