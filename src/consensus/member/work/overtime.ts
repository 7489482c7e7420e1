import type { CpuPort, TimePort } from "../ports.ts";

/**
 * Overtime delays heartbeats. So it has a greatest `length` by the clock, and ends at the latest
 * `afterTimers` have last run. Both are shares of the election timeout.
 */
const LIMIT = { length: 1 / 5, afterTimers: 1 / 2 };
/** Shorter than a starved turn, so that the timer runs in each. */
const TIMER_MS = 20;

export interface OvertimeOptions {
  readonly time: Pick<TimePort, "now" | "sleep">;
  readonly cpu?: CpuPort | undefined;
  readonly electionMs: number;
}

/**
 * Lets work that calls wait for go on in a spent turn, while the member is starved of CPU time.
 * The time of a turn is measured by the clock, which also runs while the process does not. A
 * starved member has a few turns in a second, each with its timers and messages, and would do only
 * a little of this work in each. Upkeep and lists get no overtime.
 */
export class Overtime {
  readonly #options: OvertimeOptions;
  readonly #cpuMs: number;
  /** When the present overtime ends, by the clock and in CPU time. */
  #end: { readonly at: number; readonly usedMs: number } | undefined;
  /** Known only from the first overtime until the starvation ends. */
  #timerRanAt: number | undefined;

  /** `cpuMs` is the CPU time of one overtime. */
  constructor(options: OvertimeOptions, cpuMs: number) {
    this.#options = options;
    this.#cpuMs = cpuMs;
  }

  /** Whether the work must pause. Ask only when the turn is spent, since that begins overtime. */
  isSpent(): boolean {
    const { time, cpu, electionMs } = this.#options;
    if (!cpu?.isStarved()) return true;
    const now = time.now();
    if (this.#end !== undefined) return now >= this.#end.at || cpu.usedMs() >= this.#end.usedMs;
    if (this.#timerRanAt === undefined) void this.#followTimers(cpu);
    const latest = this.#timerRanAt! + LIMIT.afterTimers * electionMs;
    const at = Math.min(now + LIMIT.length * electionMs, latest);
    this.#end = { at, usedMs: cpu.usedMs() + this.#cpuMs };
    return now >= at;
  }

  /** Only a timer allows the next overtime, so a tick that is due comes between any two. */
  async #followTimers(cpu: CpuPort): Promise<void> {
    const { time } = this.#options;
    // Timers may be overdue already, so the first overtime waits for this one.
    this.#timerRanAt = Number.NEGATIVE_INFINITY;
    do {
      await time.sleep(TIMER_MS);
      this.#timerRanAt = time.now();
      this.#end = undefined;
    } while (cpu.isStarved());
    this.#timerRanAt = undefined;
  }
}
