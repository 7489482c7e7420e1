import type { TimePort } from "../ports.ts";
import { leaseAllowanceMs } from "../timeouts.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import type { Report } from "./report.ts";
import type { Timeouts } from "./verdict.ts";

/**
 * A delay is forgotten after this many election timeouts without another. A leader forgets its lag
 * first, so that it does not seem slower than the others after a delay of all.
 */
const FORGET_TIMEOUTS = { clockLag: 3, delay: 5 };

/** A sum of delays that decays exponentially. It approaches `spanMs` if all time is delay. */
class RecentDelay {
  readonly #spanMs: number;
  readonly #forgetMs: number;
  #calmMs = 0;
  ms = 0;

  constructor({ spanMs, forgetMs }: { readonly spanMs: number; readonly forgetMs: number }) {
    this.#spanMs = spanMs;
    this.#forgetMs = forgetMs;
  }

  add({ elapsedMs, delayMs }: { readonly elapsedMs: number; readonly delayMs: number }): void {
    this.#calmMs = delayMs > 0 ? 0 : this.#calmMs + elapsedMs;
    const decay = this.#calmMs < this.#forgetMs ? 1 - elapsedMs / this.#spanMs : 0;
    this.ms = this.ms * decay + delayMs;
  }
}

export interface OwnProgressOptions extends Timeouts {
  readonly diskMonitor: Pick<DiskMonitor, "isApplyingStuck" | "isLogSlow" | "refusal" | "waitMs">;
  /** Whether a part of a snapshot has arrived since this time, or one is being installed. */
  readonly receivesSnapshot: (since: number) => boolean;
  readonly time: Pick<TimePort, "now">;
  readonly tickMs: number;
}

/** Measures how this member has advanced, over about the timeout of a request. */
export class OwnProgress {
  readonly #options: OwnProgressOptions;
  readonly #clockLag: RecentDelay;
  readonly #delay: RecentDelay;
  #tickedAt: number | undefined;
  report: Report = { activity: "idle", delayMs: 0 };

  constructor(options: OwnProgressOptions) {
    const { requestTimeoutMs: spanMs, electionMs } = options;
    this.#options = options;
    this.#clockLag = new RecentDelay({ spanMs, forgetMs: FORGET_TIMEOUTS.clockLag * electionMs });
    this.#delay = new RecentDelay({ spanMs, forgetMs: FORGET_TIMEOUTS.delay * electionMs });
  }

  /**
   * The recent time in which the process was paused, or committed entries were not applied. A
   * leader's lease clock stands still in that time.
   */
  get clockLagMs(): number {
    return this.#clockLag.ms;
  }

  /** To be called with each tick of raft's clock, after the disk monitor. */
  ticked(): void {
    const { diskMonitor, time, tickMs, electionMs } = this.#options;
    const now = time.now();
    // A leader outlasts a longer pause only if the others were paused, too.
    const elapsedMs = Math.min(now - (this.#tickedAt ?? now), electionMs);
    this.#tickedAt = now;
    const pausedMs = Math.max(0, elapsedMs - leaseAllowanceMs(tickMs));
    const lostMs = diskMonitor.isApplyingStuck ? elapsedMs : pausedMs;
    this.#clockLag.add({ elapsedMs, delayMs: lostMs });
    this.#delay.add({ elapsedMs, delayMs: diskMonitor.waitMs > 0 ? elapsedMs : lostMs });
    this.report = { activity: this.#activity(now), delayMs: this.#delay.ms };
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
