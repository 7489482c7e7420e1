import type { Slices } from "../../../common/base/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { Store } from "../../../storage/mvcc/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { BasicLogger } from "../ports.ts";
import type { Maintenance } from "../storage/maintenance.ts";
import type { ClusterQuota } from "./cluster-quota.ts";
import type { MachineLimits } from "./machine-limits.ts";
import { SAMPLE_MS, type SpaceGauge } from "./space-gauge.ts";
import { type Plan, planSpace, type Situation } from "./space-plan.ts";

/** The pause after a compaction that could not be proposed. */
const RETRY_MS = 1000;
/** Another member has this many checks, or five seconds, to clear its alarm before a warning. */
const PEER_CHECKS_MAX = 5000 / SAMPLE_MS;

export interface LowSpaceCompactorOptions {
  readonly space: SpaceGauge;
  readonly machine: MachineLimits;
  readonly clusterQuota: ClusterQuota;
  readonly store: Store;
  readonly maintenance: Pick<Maintenance, "settled" | "repack" | "defragment">;
  readonly role: () => Situation["role"];
  /** Resolves to undefined, or to the error. */
  readonly compact: (revision: number) => Promise<Failure | undefined>;
  /** Lets the waiting writes go on that fit, and refuses those that cost `hopelessCost` or more. */
  readonly release: (hopelessCost?: number) => void;
  readonly runSlices: (slices: Slices<number | undefined>) => Promise<number | undefined>;
  readonly every: (ms: number, work: () => void) => void;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly sleep: (ms: number) => Promise<void>;
  readonly logger: BasicLogger;
  readonly metrics: MemberMetrics;
}

/**
 * Does what `planSpace` decides (`--compact-on-low-space`).
 *
 * Invariant: local sizes decide only what is proposed. The compactions are ordinary entries of the
 * log, so all members, and the replay of a backup, apply them alike.
 */
export class LowSpaceCompactor {
  readonly #options: LowSpaceCompactorOptions;
  /** Whether the warning about full keys was logged since space became short. */
  #hasWarned = false;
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

  /** Whether the current keys seem to leave space for a write of `cost` bytes. */
  canFreeFor(cost: number): boolean {
    return this.#plan(cost).kind !== "refuse";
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
    const { space, machine, store, role } = this.#options;
    if (store.compactionsPending > 0) return { kind: "none" };
    const { quota, fileBytes, alarm, comingBytes, addsKeys } = space;
    const exhausted = Math.max(this.#exhaustedRevision, store.compactedRevision);
    return planSpace({
      role: role(),
      quota: { ...quota, usedBytes: Math.min(fileBytes, quota.usedBytes + this.#gapBytes) },
      machine: machine.limits(),
      fileBytes,
      alarm,
      writes: { waitingBytes, comingBytes, addsKeys },
      revisions: { ...space.revisions, exhausted },
    });
  }

  async #check(): Promise<void> {
    const { space, maintenance, clusterQuota, release } = this.#options;
    if (!space.isShort) this.#hasWarned = false;
    const fits = space.fileBytes < space.quotaBytes && !space.isAlarmed && !space.isAwaited;
    if (fits) this.#gapBytes = 0;
    this.#checkPeers();
    const { kind } = this.#plan();
    if (kind !== "compact" && kind !== "refuse") return;
    // Neither can be undone, so both are decided again with sizes and quotas that are up to date.
    await Promise.all([maintenance.settled(), clusterQuota.update()]);
    release();
    const plan = this.#plan();
    if (plan.kind === "compact") return this.#compact(plan);
    if (plan.kind !== "refuse") return;
    if (space.isAwaited) release(space.awaitedBytes);
    if (space.isAlarmed) this.#warn();
  }

  /** Repacking frees pages for small writes. Large writes and the alarm need a shorter file. */
  async #shrink(): Promise<void> {
    const { space, store, maintenance } = this.#options;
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
    const { store, maintenance, runSlices, compact, sleep, logger, metrics } = this.#options;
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
      return sleep(RETRY_MS);
    }
    logger.info("space is short; compacted the oldest revisions", fields);
    metrics.lowSpace.compactions++;
    await maintenance.settled();
  }

  /** A member of etcd neither shrinks its file nor clears its alarm, so a person has to be told. */
  #checkPeers(): void {
    const { space, role, logger } = this.#options;
    const ids = space.isAlarmed && role() === "leader" ? space.fullPeers : [];
    this.#peerChecks = ids.length === 0 ? 0 : this.#peerChecks + 1;
    if (this.#peerChecks !== PEER_CHECKS_MAX) return;
    const advice = "raise its --quota-backend-bytes, or compact and defragment, then disarm";
    const fields = { "member-ids": ids.map(idToHex), ...this.#sizes() };
    logger.warn(`space is short on another member; ${advice}`, fields);
  }

  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const advice = "delete keys or raise --quota-backend-bytes";
    const message = `space is short, and compacting would not help; ${advice}`;
    this.#options.logger.warn(message, this.#sizes());
  }

  #sizes(): Record<string, number> {
    const { space, store } = this.#options;
    return {
      "db-size-in-use-bytes": space.inUseBytes,
      "history-bytes": store.historyBytes,
      "quota-size-bytes": space.quotaBytes,
    };
  }
}
