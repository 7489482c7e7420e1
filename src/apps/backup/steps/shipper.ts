import { assert } from "../../../common/base/index.ts";
import { type Entry, entryTimeMs, isRequest } from "../../../wire/proto/index.ts";
import type { RunWriter, Segment, Snapshot, Tip } from "../../../storage/archive/index.ts";
import type { Context, Parent } from "./context.ts";

/** At this bound the stream is no longer read, and further entries wait in the member's log. */
export const BUFFER_BYTES_MAX = 32 * 1024 * 1024;
/** So many bytes are uploaded without waiting for the interval. */
const SEGMENT_BYTES = 4 * 1024 * 1024;
/** The memory of an entry beside its data. */
const ENTRY_BYTES = 160;

type State =
  /** An earlier run wrote the timeline, and no member has shown yet that its log goes on from it. */
  | { readonly kind: "inherited" }
  /** Entries wait for the first snapshot, without which they are useless. */
  | { readonly kind: "new" }
  | { readonly kind: "waiting"; readonly dueMs: number }
  /** The first `count` parcels are on their way. */
  | { readonly kind: "uploading"; readonly count: number; readonly beganMs: number };

/** Entries that arrived together. */
interface EntryGroup {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly revision: number;
  /** Since 1970. */
  readonly arrivedMs: number;
  /** With these entries the backup has all writes before this `nowMs`, if that is known. */
  completeMs?: number;
}

export interface ShipperStart {
  readonly clusterId: bigint;
  /** The run begins behind this index, at no lower revision than this. */
  readonly index: number;
  readonly revision: number;
  /** Without it, the run begins a timeline. */
  readonly tip?: Tip;
}

/** Buffers the entries of one timeline, and uploads them in segments, one after the other. */
export class Shipper {
  /** The last request that was received, and the entries behind it. */
  tail: readonly Entry[];
  /** Invariant: shipped <= received. */
  receivedIndex: number;
  shippedIndex: number;
  readonly #context: Context;
  readonly #clusterId: bigint;
  readonly #groups: EntryGroup[] = [];
  #state: State;
  #bytes = 0;
  #revision: number;
  /** The stamp of the last request that was stored. */
  #shippedMs = 0;
  /** The run that stored the last object of the timeline. */
  #lastRun: Parent["run"] | undefined;
  #writer: RunWriter | undefined;

  constructor(context: Context, { clusterId, index, revision, tip }: ShipperStart) {
    this.#context = context;
    this.#clusterId = clusterId;
    this.receivedIndex = this.shippedIndex = index;
    this.#revision = revision;
    this.tail = tip?.entries ?? [];
    this.#lastRun = tip?.run;
    this.#state = { kind: tip === undefined ? "new" : "inherited" };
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

  /** A new key needs a new run. That must wait for the segment under way: it begins behind it. */
  writer(): RunWriter | undefined {
    const { keyId, settings } = this.#context;
    if (this.#writer !== undefined && this.#writer.run.keyId === keyId) return this.#writer;
    if (this.#state.kind === "uploading") return undefined;
    const parent = this.#lastRun && { run: this.#lastRun, index: this.shippedIndex };
    return (this.#writer = settings.newWriter(this.#clusterId, parent));
  }

  /** Takes the entries behind `tail`, or none. `revision` is 0, or the one after them. */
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

  /** Goes on behind another index. Only for a run without entries so far. */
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
   * The stamp of the last request up to an index, or of the last stored one; 0 if it has none. An
   * earlier request may have a higher stamp, from a clock that has been set right since.
   */
  timeUpTo(index: number): number {
    const isUpTo = (entry: Entry): boolean => entry.index <= index && isRequest(entry);
    const group = this.#groups
      .filter(({ entries }) => entries[0]!.index <= index)
      .findLast(({ entries }) => entries.some(isUpTo));
    return group ? entryTimeMs(group.entries.findLast(isUpTo)!.data) : this.#shippedMs;
  }

  /** With `isEnding` no more entries will come, and the rest is uploaded without pauses. */
  advance({ isEnding }: { readonly isEnding: boolean }): void {
    const context = this.#context;
    if (this.#state.kind !== "waiting" || this.isEmpty) return;
    if (!isEnding && this.#bytes < SEGMENT_BYTES && !context.hasReached(this.#state.dueMs)) return;
    let [count, bytes] = [0, 0];
    while (count < this.#groups.length && bytes < SEGMENT_BYTES) {
      bytes += this.#groups[count++]!.bytes;
    }
    const groups = this.#groups.slice(0, count);
    const entries = groups.flatMap((group) => group.entries);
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

/** A request without a stamp, from a leader that is etcd, counts as made when it arrived. */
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
