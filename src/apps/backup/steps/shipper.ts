import { assert } from "../../../common/base/index.ts";
import { type Entry, entryTimeMs, isRequest } from "../../../wire/proto/index.ts";
import {
  type LogTail,
  type RunWriter,
  type Segment,
  type Snapshot,
  withoutContent,
} from "../../../storage/archive/index.ts";
import type { Context, Parent } from "./context.ts";

/** At this bound the stream is no longer read, and further entries wait in the member's log. */
export const BUFFER_BYTES_MAX = 32 * 1024 * 1024;
/** Once this many bytes are buffered, they are uploaded without waiting for the upload interval. */
const SEGMENT_BYTES = 4 * 1024 * 1024;
/** The memory that an entry takes in addition to its data. */
const ENTRY_BYTES = 160;

type State =
  /** An earlier run wrote the timeline, and no member has shown yet that its log continues it. */
  | { readonly kind: "inherited" }
  /**
   * The timeline has no stored snapshot yet. Its entries are only buffered, since they cannot be
   * restored without one.
   */
  | { readonly kind: "new" }
  | { readonly kind: "waiting"; readonly dueMs: number }
  /** The first `count` groups of entries are being uploaded. */
  | { readonly kind: "uploading"; readonly count: number; readonly beganMs: number };

/** Entries that arrived together. */
interface EntryGroup {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly revision: number;
  /** When the entries arrived, in milliseconds since 1970. */
  readonly arrivedMs: number;
  /**
   * Once these entries are stored, the backup has all writes before this time (on the clock
   * `nowMs`). Undefined if that is not known.
   */
  completeMs?: number;
}

export interface ShipperStart {
  readonly clusterId: bigint;
  /** The run begins with the entry after `index`. Its revisions are at least `revision`. */
  readonly index: number;
  readonly revision: number;
  /** The end of the timeline to continue. Without a tail, the run begins a new timeline. */
  readonly tail?: LogTail;
  /**
   * The index of a new timeline's first snapshot. No restore replays the entries up to this index,
   * and they may hold a secret that was removed since, so they are stored without their content.
   */
  readonly snapshotIndex?: number;
}

/** Buffers the entries of one timeline, and uploads them in segments, one after the other. */
export class Shipper {
  /** The last received entry that holds a request, and all entries after it. */
  tail: readonly Entry[];
  /**
   * The indexes of the last entry that was received, and of the last one that was stored.
   * Invariant: shippedIndex <= receivedIndex.
   */
  receivedIndex: number;
  shippedIndex: number;
  readonly #context: Context;
  readonly #clusterId: bigint;
  readonly #snapshotIndex: number;
  readonly #groups: EntryGroup[] = [];
  #state: State;
  #bytes = 0;
  #revision: number;
  /** The timestamp of the last request that was stored. */
  #shippedMs = 0;
  /** The run that stored the last object of the timeline. */
  #lastRun: Parent["run"] | undefined;
  #writer: RunWriter | undefined;

  constructor(context: Context, start: ShipperStart) {
    const { clusterId, index, revision, tail, snapshotIndex = 0 } = start;
    this.#context = context;
    this.#clusterId = clusterId;
    this.#snapshotIndex = snapshotIndex;
    this.receivedIndex = this.shippedIndex = index;
    this.#revision = revision;
    this.tail = tail?.entries ?? [];
    this.#lastRun = tail?.run;
    this.#state = { kind: tail === undefined ? "new" : "inherited" };
  }

  /** Undefined until the first snapshot is stored. */
  get timeline(): string | undefined {
    return this.#lastRun?.timeline;
  }

  get isFull(): boolean {
    return this.#bytes >= BUFFER_BYTES_MAX;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  /**
   * The writer for the current encryption key. A new key needs a new run, which begins after the
   * last stored segment. So after a change of key, this is undefined while a segment is being
   * uploaded.
   */
  writer(): RunWriter | undefined {
    const { keyId, settings } = this.#context;
    if (this.#writer !== undefined && this.#writer.run.keyId === keyId) return this.#writer;
    if (this.#state.kind === "uploading") return undefined;
    const parent = this.#lastRun && { run: this.#lastRun, index: this.shippedIndex };
    return (this.#writer = settings.newWriter(this.#clusterId, parent));
  }

  /**
   * Buffers the entries that follow `tail`; the list may be empty. `revision` is the store's
   * revision after these entries, or 0 if it is unknown.
   */
  add(entries: readonly Entry[], revision: number): void {
    const { logger, clocks } = this.#context;
    if (this.#state.kind === "inherited") {
      logger.info("continuing a timeline", { timeline: this.timeline, index: this.shippedIndex });
      this.#state = { kind: "waiting", dueMs: 0 };
    }
    if (entries.length === 0) return;
    const last = entries.findLastIndex(isRequest);
    this.tail = last < 0 ? [...this.tail, ...entries] : entries.slice(last);
    this.receivedIndex = entries.at(-1)!.index;
    this.#revision = Math.max(this.#revision, revision);
    const bytes = entries.reduce((sum, { data }) => sum + data.length + ENTRY_BYTES, 0);
    this.#groups.push({ entries, bytes, revision: this.#revision, arrivedMs: clocks.wallMs });
    this.#context.status.bufferedBytes = this.#bytes += bytes;
  }

  /** Makes the run begin after `index` instead. Allowed only while the run has no entries. */
  skipTo(index: number): void {
    this.receivedIndex = this.shippedIndex = index;
  }

  /** Notes that the cluster has no entry beyond those that were added. */
  markComplete(): void {
    const { status, nowMs } = this.#context;
    const last = this.#groups.at(-1);
    if (last !== undefined) last.completeMs = nowMs;
    else if (this.#state.kind !== "new") status.completeMs = nowMs;
  }

  /**
   * The timestamp of the last buffered request up to `index`, or else of the last stored request; 0
   * if that request has no timestamp. This is not the maximum on purpose: an earlier request may
   * have a higher timestamp, from a clock that has since been corrected.
   */
  timeUpTo(index: number): number {
    const isUpTo = (entry: Entry): boolean => entry.index <= index && isRequest(entry);
    const group = this.#groups
      .filter(({ entries }) => entries[0]!.index <= index)
      .findLast(({ entries }) => entries.some(isUpTo));
    return group ? entryTimeMs(group.entries.findLast(isUpTo)!.data) : this.#shippedMs;
  }

  /**
   * Starts the upload of the next segment, if one is due. With `isEnding` no more entries will
   * come, so the rest is uploaded without waiting for the upload interval.
   */
  advance({ isEnding }: { readonly isEnding: boolean }): void {
    const context = this.#context;
    if (this.#state.kind !== "waiting" || this.isEmpty) return;
    if (!isEnding && this.#bytes < SEGMENT_BYTES && !context.hasReached(this.#state.dueMs)) return;
    let [count, bytes] = [0, 0];
    while (count < this.#groups.length && bytes < SEGMENT_BYTES) {
      bytes += this.#groups[count++]!.bytes;
    }
    const groups = this.#groups.slice(0, count);
    const entries = groups
      .flatMap((group) => group.entries)
      .map((entry) => (entry.index > this.#snapshotIndex ? entry : withoutContent(entry)));
    const facts = { revision: groups.at(-1)!.revision, ...timesOf(groups) };
    context.emit({ kind: "put-segment", writer: this.writer()!, entries, facts });
    this.#state = { kind: "uploading", count, beganMs: context.nowMs };
  }

  storedSegment({ run, lastIndex, revision }: Segment): void {
    const { status, settings } = this.#context;
    assert(this.#state.kind === "uploading", "only a segment under way is stored");
    this.#shippedMs = this.timeUpTo(lastIndex);
    for (const { bytes, completeMs } of this.#groups.splice(0, this.#state.count)) {
      status.bufferedBytes = this.#bytes -= bytes;
      status.completeMs = completeMs ?? status.completeMs;
    }
    status.revision = revision;
    [this.#lastRun, this.shippedIndex] = [run, lastIndex];
    this.#state = { kind: "waiting", dueMs: this.#state.beganMs + settings.uploadIntervalMs };
  }

  storedFirstSnapshot({ run }: Snapshot): void {
    this.#lastRun = run;
    this.#state = { kind: "waiting", dueMs: 0 };
  }
}

/**
 * The time range of the requests. An etcd leader adds no timestamps, so a request without one gets
 * the time of its arrival.
 */
function timesOf(groups: readonly EntryGroup[]): { earliestMs: number; latestMs: number } {
  let [earliestMs, latestMs] = [Infinity, 0];
  for (const { entries, arrivedMs } of groups) {
    for (const entry of entries) {
      if (!isRequest(entry)) continue;
      const timeMs = entryTimeMs(entry.data) || arrivedMs;
      earliestMs = Math.min(earliestMs, timeMs);
      latestMs = Math.max(latestMs, timeMs);
    }
  }
  latestMs ||= groups.at(-1)!.arrivedMs;
  return { earliestMs: Math.min(earliestMs, latestMs), latestMs };
}
