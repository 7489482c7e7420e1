import type { Slices } from "../../../common/base/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { BasicLogger, TimePort } from "../ports.ts";
import type { Maintenance } from "../storage/maintenance.ts";
import type { ClusterQuota } from "./cluster-quota.ts";
import type { MachineLimits } from "./machine-limits.ts";
import { SAMPLE_MS, type SpaceGauge } from "./space-gauge.ts";
import { type Plan, planSpace, type Situation } from "./space-plan.ts";

/** A write that has waited this long gets no space. */
const WAIT_MS_MAX = 10_000;
/** The pause after a compaction that could not be proposed. */
const RETRY_MS = 1000;
/** Another member has this many checks, or five seconds, to clear its alarm before a warning. */
const PEER_CHECKS_MAX = 5000 / SAMPLE_MS;

export interface LowSpaceCompactorOptions {
  readonly compactsOnLowSpace: boolean;
  readonly space: SpaceGauge;
  readonly machine: MachineLimits;
  readonly clusterQuota: ClusterQuota;
  readonly state: Pick<State, "store" | "quota">;
  readonly maintenance: Pick<Maintenance, "settled" | "repack" | "defragment">;
  readonly role: () => Situation["role"];
  /** Resolves to undefined, or to the error. */
  readonly compact: (revision: number) => Promise<Failure | undefined>;
  readonly runSlices: (slices: Slices<number | undefined>) => Promise<number | undefined>;
  readonly every: (ms: number, work: () => void) => void;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly time: Pick<TimePort, "now" | "sleep">;
  readonly logger: BasicLogger;
  readonly metrics: MemberMetrics;
}

/**
 * Does what `planSpace` decides (`--compact-on-low-space`). Clients can write faster than a
 * compaction frees pages, so writes that do not fit wait here. A cost is in bytes, as in `Quota`.
 *
 * Invariant: local sizes decide only what is proposed. The compactions are ordinary entries of the
 * log, so all members, and the replay of a backup, apply them alike.
 */
export class LowSpaceCompactor {
  readonly #options: LowSpaceCompactorOptions;
  /** The warnings that were logged during this alarm. */
  readonly #warnings = new Set<string>();
  /** The unused bytes that the last defragmentation has left, while the file is too large. */
  #gapBytes = 0;
  /** A revision at which no compaction could remove anything. Its tombstones stay until the next. */
  #exhaustedRevision = 0;
  /** For how many checks another member has been full. */
  #peerChecks = 0;

  constructor(options: LowSpaceCompactorOptions) {
    this.#options = options;
  }

  start(): void {
    const { machine, clusterQuota } = this.#options;
    // Compactions must go on while a defragmentation waits for a snapshot, or a disk or peer hangs.
    this.#repeat(() => machine.measure());
    this.#repeat(() => clusterQuota.update());
    this.#repeat(() => this.#shrink());
    this.#repeat(() => this.#check());
  }

  /** Whether a write that does not fit should wait. Under the alarm, all members refuse it. */
  get canWait(): boolean {
    return this.#options.compactsOnLowSpace && !this.#options.space.isAlarmed;
  }

  /**
   * Whether a write that gets no space must raise the alarm, which stops puts on all members and
   * makes the leader compact. One large value is no reason for that, and neither is a full replica.
   */
  get needsAlarm(): boolean {
    const { compactsOnLowSpace, space, role } = this.#options;
    return !compactsOnLowSpace || (space.isFileNearlyFull && role() !== "replica");
  }

  /** An estimate of what `wait` would resolve to. It removes nothing. */
  wouldGetSpace(cost: number): boolean {
    return this.canWait && this.#plan(cost).kind !== "refuse";
  }

  /** Resolves to true when the write fits, and to false if no space can be freed for it in time. */
  wait(cost: number): Promise<boolean> {
    const { space, time } = this.#options;
    if (!this.canWait) return Promise.resolve(false);
    const deadline = time.now() + WAIT_MS_MAX;
    return new Promise((resolve) => space.waiters.add({ cost, deadline, resolve }));
  }

  /** Ends the wait of writes that fit, have waited too long, or cost `hopelessCost` or more. */
  release(hopelessCost = Infinity): void {
    const { space, state, time } = this.#options;
    for (const waiter of space.waiters) {
      const { cost, deadline, resolve } = waiter;
      const fits = state.quota.hasSpace(cost);
      if (!fits && this.canWait && cost < hopelessCost && time.now() < deadline) continue;
      space.waiters.delete(waiter);
      resolve(fits);
    }
  }

  #repeat(work: () => Promise<void>): void {
    const { every, spawn } = this.#options;
    let isRunning = false;
    every(SAMPLE_MS, () => {
      if (isRunning) return;
      isRunning = true;
      spawn(work().finally(() => (isRunning = false)));
    });
  }

  /** Compactions that are pending may free enough, so nothing is decided before they end. */
  #plan(waitingBytes = this.#options.space.awaitedBytes): Plan {
    const { space, machine, state, role } = this.#options;
    const { compactionsPending, compactedRevision, currentRevision: current } = state.store;
    if (compactionsPending > 0) return { kind: "none" };
    const { quota, fileBytes, alarm, writes, revisions } = space;
    const exhausted = Math.max(this.#exhaustedRevision, compactedRevision);
    return planSpace({
      role: role(),
      quota: { ...quota, usedBytes: Math.min(fileBytes, quota.usedBytes + this.#gapBytes) },
      machine: machine.limits(),
      fileBytes,
      alarm,
      writes: { ...writes, waitingBytes },
      revisions: { ...revisions, exhausted, current },
    });
  }

  async #check(): Promise<void> {
    const { space, maintenance, clusterQuota } = this.#options;
    if (!space.isAlarmed) this.#warnings.clear();
    const fits = space.fileBytes < space.quotaBytes && !space.isAlarmed && !space.isAwaited;
    if (fits) this.#gapBytes = 0;
    this.#checkPeers();
    const { kind } = this.#plan();
    if (kind !== "compact" && kind !== "refuse") return;
    // Neither can be undone, so both are decided again with sizes and quotas that are up to date.
    await Promise.all([maintenance.settled(), clusterQuota.update()]);
    this.release();
    const plan = this.#plan();
    if (plan.kind === "compact") return this.#compact(plan);
    if (plan.kind !== "refuse") return;
    this.release(space.awaitedBytes);
    const advice = "delete keys or raise --quota-backend-bytes";
    if (space.isAlarmed) this.#warn(`space is short, and compacting would not help; ${advice}`);
  }

  /** Repacking frees pages for small writes. Large writes and the alarm need a shorter file. */
  async #shrink(): Promise<void> {
    const { space, maintenance } = this.#options;
    const { store } = this.#options.state;
    if (space.isTight) await maintenance.repack();
    if (this.#plan().kind !== "defragment") return;
    const { compactedRevision } = store;
    // It frees even a small gain, for which open snapshots are cancelled.
    await maintenance.defragment(0);
    // What a compaction has freed meanwhile is no gap.
    if (store.compactedRevision === compactedRevision)
      this.#gapBytes = space.fileBytes - space.inUseBytes;
  }

  async #compact({ share, revisionMax }: Extract<Plan, { kind: "compact" }>): Promise<void> {
    const { state, maintenance, runSlices, compact, time, logger, metrics } = this.#options;
    const { store } = state;
    const { historyBytes, compactedRevision } = store;
    const revision = await runSlices(store.revisionToFree(share * historyBytes, revisionMax));
    if (revision === undefined) {
      if (store.compactedRevision === compactedRevision) this.#exhaustedRevision = revisionMax;
      return;
    }
    const fields = { revision, ...this.#sizes() };
    const failure = await compact(revision);
    // Another compaction has come first, and has removed at least as much.
    if (failure === fail("compacted")) return;
    if (failure !== undefined) {
      logger.warn("failed to compact for space", { ...fields, error: failure.message });
      return time.sleep(RETRY_MS);
    }
    logger.info("space is short; compacted the oldest revisions", fields);
    metrics.lowSpace.compactions++;
    await maintenance.settled();
  }

  /** A member of etcd neither shrinks its file nor clears its alarm, so a person has to be told. */
  #checkPeers(): void {
    const { space, role } = this.#options;
    const ids = role() === "leader" ? space.fullPeers : [];
    this.#peerChecks = ids.length === 0 ? 0 : this.#peerChecks + 1;
    if (this.#peerChecks !== PEER_CHECKS_MAX) return;
    const advice = "raise its --quota-backend-bytes, or compact and defragment, then disarm";
    this.#warn(`space is short on another member; ${advice}`, { "member-ids": ids.map(idToHex) });
  }

  #warn(message: string, fields: Record<string, string[]> = {}): void {
    if (this.#warnings.has(message)) return;
    this.#warnings.add(message);
    this.#options.logger.warn(message, { ...fields, ...this.#sizes() });
  }

  #sizes(): Record<string, number> {
    const { space, state } = this.#options;
    return {
      "db-size-in-use-bytes": space.inUseBytes,
      "history-bytes": state.store.historyBytes,
      "quota-size-bytes": space.quotaBytes,
    };
  }
}
