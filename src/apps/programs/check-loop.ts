/** The pace of a check, and the counting of its results. Checks of instances use them too. */
import { sleep } from "../../common/timers/index.ts";

export interface Pace {
  /** From the start of one regular run to the start of the next. */
  readonly intervalMs: number;
  /** The number of failed runs in a row that decide. */
  readonly failures: number;
  /** The number of passed runs in a row that decide. */
  readonly passes: number;
}

/** The regular runs for one verdict: when the next one is due, and how many in a row agree. */
export class Streak {
  /** By `performance.now()`. The first run is due at once. */
  dueAt = -Infinity;
  /** The result of the last run. */
  hasPassed = false;
  readonly #pace: Pace;
  #length = 0;
  #beganAt = -Infinity;

  constructor(pace: Pace) {
    this.#pace = pace;
  }

  /** Whether enough runs agree. */
  get isDecisive(): boolean {
    return this.#length >= (this.hasPassed ? this.#pace.passes : this.#pace.failures);
  }

  /**
   * Call this when a run begins that is due for any streak of the check. Returns whether the run
   * counts for this one. It does after half an interval, so the streaks of a check fall into step.
   */
  beginRun(now: number): boolean {
    const { intervalMs } = this.#pace;
    if (now < this.#beganAt + intervalMs / 2) return false;
    // The first pause is shortened at random, so that an agent's checks do not all run at once.
    const share = this.#beganAt === -Infinity ? 1 - Math.random() / 2 : 1;
    this.#beganAt = now;
    this.dueAt = now + share * intervalMs;
    return true;
  }

  count({ hasPassed }: { readonly hasPassed: boolean }): void {
    this.#length = hasPassed === this.hasPassed ? this.#length + 1 : 1;
    this.hasPassed = hasPassed;
  }
}

/** Starts the runs of one check, one at a time. */
export class CheckLoop {
  #pause = new AbortController();

  /** Call this when `dueAt` has become earlier. */
  wake(): void {
    this.#pause.abort();
  }

  /**
   * `dueAt` tells the time of the next run, by `performance.now()`. Resolves when the signal has
   * aborted, and the last run has ended.
   */
  async run(dueAt: () => number, runOnce: () => Promise<void>, signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.wake(), { once: true });
    while (!signal.aborted) {
      const leftMs = dueAt() - performance.now();
      this.#pause = new AbortController();
      await (leftMs > 0 ? sleep(leftMs, this.#pause.signal) : runOnce());
    }
  }
}
