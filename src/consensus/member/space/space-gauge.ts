import { api } from "../../../wire/proto/index.ts";
import type { Db } from "../../../storage/bolt/index.ts";
import { ROOMY_SHARE, type State } from "../../../state/apply/index.ts";
import type { TimePort } from "../ports.ts";
import type { Limit, Situation } from "./space-plan.ts";

/** How often `SpaceGauge.sample` is to be called. */
export const SAMPLE_MS = 100;
/** The part of the recent growth that one sample forgets. About a second is remembered. */
const FORGOTTEN = SAMPLE_MS / 1000;
/** A file is nearly full when less than this share of the quota is left. */
const LEFT_SHARE = 0.1;
/** How far `comingBytes` looks ahead. Making room in a large store takes about that long. */
const COMING_MS = 60_000;
/** About what a put stores besides its key and value. */
const RECORD_BYTES = 64;
/** A revision is old after an hour. Its age is known to five minutes. */
const AGE = { oldMs: 3_600_000, stepMs: 300_000 };

export interface SpaceGaugeOptions {
  readonly db: Pick<Db, "sizeInPages" | "freePages" | "waitingPages" | "inUseBytes" | "pageSize">;
  readonly state: Pick<State, "quota" | "alarms" | "members" | "store">;
  readonly time: Pick<TimePort, "now">;
  readonly memberId: bigint;
  readonly compactsOnLowSpace: boolean;
}

/** A write that waits for space. `deadline` is a time of the member's clock. */
interface Waiter {
  readonly cost: number;
  readonly deadline: number;
  readonly resolve: (hasSpace: boolean) => void;
}

/** How much of the quota is left. Sizes are in bytes, as of the newest commit of the page file. */
export class SpaceGauge {
  readonly #options: SpaceGaugeOptions;
  #sampledBytes = Number.POSITIVE_INFINITY;
  #growthBytes = 0;
  /** The store at the latest sample. */
  #stored = { revision: 0, currentBytes: Infinity, putBytes: Infinity };
  /**
   * Revisions of the last hour, oldest first, and when this member had them. No wall clock takes
   * part, so no jump of one costs history. For an hour after a start, no revision is old.
   */
  readonly #marks: { readonly revision: number; readonly atMs: number }[] = [];
  /** As in `Situation`. `comingBytes` is 0 as soon as puts pause. */
  readonly writes = { comingBytes: 0, addsKeys: false };
  /** As in `Situation`. */
  readonly revisions = { old: 0, beforeWrites: 0, beforeFullShare: 0 };
  /** Oldest first. The callers of `LowSpaceCompactor.wait` bound their number. */
  readonly waiters = new Set<Waiter>();

  constructor(options: SpaceGaugeOptions) {
    this.#options = options;
  }

  /** Infinite if the quota is turned off. */
  get quotaBytes(): number {
    return this.#options.state.quota.bytesMax;
  }

  get fileBytes(): number {
    return this.#options.db.sizeInPages * this.#options.db.pageSize;
  }

  /** About what a defragmentation would leave of the file. */
  get inUseBytes(): number {
    return this.#options.db.inUseBytes;
  }

  /** Replaced pages that cannot be reused yet. Without open images, those of one commit at most. */
  get waitingBytes(): number {
    return this.#options.db.waitingPages * this.#options.db.pageSize;
  }

  /** The pages that have keys, history, leases and the like. */
  get contentBytes(): number {
    const { sizeInPages, freePages, waitingPages, pageSize } = this.#options.db;
    return (sizeInPages - freePages - waitingPages) * pageSize;
  }

  /** About what was added to the content in the last second, whatever was removed meanwhile. */
  get growthBytes(): number {
    return this.#growthBytes;
  }

  get quota(): Limit {
    const { currentBytes, historyBytes } = this.#options.state.store;
    // The history has its part of the unused ends of pages, which at most double a record.
    const factor = Math.min(2, this.inUseBytes / Math.max(1, currentBytes + historyBytes));
    const { quotaBytes: limitBytes, inUseBytes: usedBytes } = this;
    return { limitBytes, usedBytes, historyBytes: factor * historyBytes };
  }

  /** Call this for a write that exceeds its user's fair share, or nearly does. */
  noteFullShare(): void {
    this.revisions.beforeFullShare = this.#options.state.store.currentRevision;
  }

  /** The cost of the oldest write that waits for space; 0 if none waits. */
  get awaitedBytes(): number {
    return this.waiters.values().next().value?.cost ?? 0;
  }

  get isAwaited(): boolean {
    return this.waiters.size > 0;
  }

  /** Whether any member has raised the alarm NOSPACE. */
  get isAlarmed(): boolean {
    return this.#options.state.alarms.hasNoSpace;
  }

  get alarm(): Situation["alarm"] {
    const { state, memberId } = this.#options;
    if (!this.isAlarmed) return "none";
    return state.alarms.get(memberId, api.ALARM_TYPE.NOSPACE) === undefined ? "other" : "own";
  }

  /** The ids of the other members that have raised it, and are still in the cluster. */
  get fullPeers(): bigint[] {
    const { state, memberId } = this.#options;
    const ids = state.alarms.list(api.ALARM_TYPE.NOSPACE).map(({ memberID }) => memberID);
    return ids.filter((id) => id !== memberId && state.members.get(id) !== undefined);
  }

  /** The alarm goes by the size of the file, however much of it a compaction has freed. */
  get isFileNearlyFull(): boolean {
    return this.fileBytes > (1 - LEFT_SHARE) * this.quotaBytes;
  }

  /** Repacking can make the file grow for a while, which only a member that compacts can afford. */
  get isTight(): boolean {
    return this.isFileNearlyFull && this.#options.compactsOnLowSpace;
  }

  isNearQuota(): boolean {
    return this.fileBytes >= ROOMY_SHARE * this.quotaBytes;
  }

  /** Whether the content will soon fill the quota, or make a member compact for space. */
  get isShort(): boolean {
    if (this.isAlarmed || this.isAwaited) return true;
    const share = this.#options.compactsOnLowSpace ? ROOMY_SHARE : 1 - LEFT_SHARE;
    return this.contentBytes + this.#growthBytes > share * this.quotaBytes;
  }

  sample(): void {
    const added = Math.max(0, this.contentBytes - this.#sampledBytes);
    this.#growthBytes = this.#growthBytes * (1 - FORGOTTEN) + added;
    this.#sampledBytes = this.contentBytes;
    this.#sampleWrites();
    this.#sampleAge();
  }

  /** Deletes do not count, since none is ever refused for space. */
  #sampleWrites(): void {
    const { currentRevision: revision, currentBytes, counters } = this.#options.state.store;
    const putBytes = counters.putBytes + RECORD_BYTES * counters.puts;
    const bytes = Math.max(0, putBytes - this.#stored.putBytes);
    if (bytes > 0) this.writes.addsKeys = currentBytes - this.#stored.currentBytes > bytes / 2;
    this.writes.comingBytes = Math.min(bytes / SAMPLE_MS, this.#growthBytes / 1000) * COMING_MS;
    this.revisions.beforeWrites = this.#stored.revision;
    this.#stored = { revision, currentBytes, putBytes };
  }

  #sampleAge(): void {
    const atMs = this.#options.time.now();
    if (atMs - (this.#marks.at(-1)?.atMs ?? -Infinity) < AGE.stepMs) return;
    this.#marks.push({ revision: this.#stored.revision, atMs });
    while (atMs - this.#marks[0]!.atMs >= AGE.oldMs)
      this.revisions.old = this.#marks.shift()!.revision;
  }
}
