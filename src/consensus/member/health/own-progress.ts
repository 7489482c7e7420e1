import type { TimePort } from "../ports.ts";
import { leaseAllowanceMs } from "../timeouts.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import type { Report } from "./report.ts";
import type { Timeouts } from "./verdict.ts";

export interface OwnProgressOptions extends Timeouts {
  readonly diskMonitor: Pick<DiskMonitor, "isApplyingStuck" | "isLogSlow" | "refusal" | "waitMs">;
  /** Whether a part of a snapshot has arrived since this time, or one is being installed. */
  readonly receivesSnapshot: (since: number) => boolean;
  readonly time: Pick<TimePort, "now">;
  readonly tickMs: number;
}

/**
 * Measures how this member advances. Both delays are sums that decay exponentially, and approach
 * the timeout of a request if the member is delayed all the time.
 */
export class OwnProgress {
  readonly #options: OwnProgressOptions;
  #tickedAt: number | undefined;
  report: Report = { activity: "idle", delayMs: 0 };
  /**
   * The recent time in which the process was paused, or committed entries were not applied. A
   * leader's lease clock stands still in that time.
   */
  clockLagMs = 0;

  constructor(options: OwnProgressOptions) {
    this.#options = options;
  }

  /** To be called with each tick of raft's clock, after the disk monitor. */
  ticked(): void {
    const { diskMonitor, time, tickMs, electionMs, requestTimeoutMs } = this.#options;
    const now = time.now();
    // A leader outlasts a longer pause only if the others were paused, too.
    const elapsedMs = Math.min(now - (this.#tickedAt ?? now), electionMs);
    this.#tickedAt = now;
    const pausedMs = Math.max(0, elapsedMs - leaseAllowanceMs(tickMs));
    const lostMs = diskMonitor.isApplyingStuck ? elapsedMs : pausedMs;
    const delayMs = diskMonitor.waitMs > 0 ? elapsedMs : lostMs;
    const decay = 1 - elapsedMs / requestTimeoutMs;
    this.clockLagMs = this.clockLagMs * decay + lostMs;
    this.report = { activity: this.#activity(now), delayMs: this.report.delayMs * decay + delayMs };
  }

  #activity(now: number): Report["activity"] {
    const { diskMonitor, receivesSnapshot, electionMs, requestTimeoutMs } = this.#options;
    const { isLogSlow, isApplyingStuck, refusal, waitMs } = diskMonitor;
    // When all disks hang, the leader must know that before its own counts as stalled.
    const isNearlyStalled = (isLogSlow || isApplyingStuck) && waitMs > requestTimeoutMs / 2;
    if (refusal !== undefined || isNearlyStalled) return "stalled";
    return waitMs > 0 || receivesSnapshot(now - electionMs) ? "busy" : "idle";
  }
}
