import type { Quota } from "../../../state/apply/index.ts";
import type { TimePort } from "../ports.ts";
import type { LowSpaceCompactor } from "./low-space-compactor.ts";
import type { SpaceGauge } from "./space-gauge.ts";

/** A write that has waited this long gets no space. */
const WAIT_MS_MAX = 10_000;

export interface SpaceWaitersOptions {
  readonly compactsOnLowSpace: boolean;
  readonly quota: Pick<Quota, "hasSpace">;
  readonly space: Pick<SpaceGauge, "isAlarmed" | "awaitedBytes" | "isFileNearlyFull">;
  readonly isReplica: () => boolean;
  readonly compactor: Pick<LowSpaceCompactor, "canFreeFor">;
  readonly time: Pick<TimePort, "now">;
}

interface Waiter {
  readonly cost: number;
  readonly deadline: number;
  readonly resolve: (hasSpace: boolean) => void;
}

/**
 * The writes that do not fit into the quota, and wait until `LowSpaceCompactor` has made room.
 * Clients can write faster than a compaction frees pages, so compacting early is not enough.
 *
 * A cost is in bytes, as `Quota` counts it. The callers bound the number of writes that wait.
 */
export class SpaceWaiters {
  readonly #options: SpaceWaitersOptions;
  /** Oldest first. */
  #waiters: Waiter[] = [];

  constructor(options: SpaceWaitersOptions) {
    this.#options = options;
  }

  /** Whether a write that does not fit should wait. Under the alarm, all members refuse it. */
  get isOpen(): boolean {
    return this.#options.compactsOnLowSpace && !this.#options.space.isAlarmed;
  }

  /**
   * Whether a write that gets no space must raise the alarm, which stops puts on all members and
   * makes the leader compact. One large value is no reason for that, and neither is a full replica.
   */
  get needsAlarm(): boolean {
    const { compactsOnLowSpace, space, isReplica } = this.#options;
    return !compactsOnLowSpace || (space.isFileNearlyFull && !isReplica());
  }

  /** An estimate of what `wait` would resolve to. It removes nothing. */
  wouldGetSpace(cost: number): boolean {
    return this.isOpen && this.#options.compactor.canFreeFor(cost);
  }

  /** Resolves to true when the write fits, and to false if no space can be freed for it in time. */
  wait(cost: number): Promise<boolean> {
    const { space, time } = this.#options;
    if (!this.isOpen) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#waiters.push({ cost, deadline: time.now() + WAIT_MS_MAX, resolve });
      space.awaitedBytes = this.#waiters[0]!.cost;
    });
  }

  /**
   * Ends the wait of the writes that fit, that have waited too long, or that cost `hopelessCost` or
   * more. Call it at intervals.
   */
  release(hopelessCost = Number.POSITIVE_INFINITY): void {
    if (this.#waiters.length === 0) return;
    const { quota, space, time } = this.#options;
    const now = time.now();
    const staying: Waiter[] = [];
    for (const waiter of this.#waiters) {
      const { cost, deadline, resolve } = waiter;
      if (quota.hasSpace(cost)) resolve(true);
      else if (!this.isOpen || cost >= hopelessCost || now >= deadline) resolve(false);
      else staying.push(waiter);
    }
    this.#waiters = staying;
    space.awaitedBytes = staying[0]?.cost ?? 0;
  }
}
