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

/** The result of the last run, and how many runs in a row have had that result. */
export class Streak {
  hasPassed = false;
  #length = 0;

  count({ hasPassed }: { readonly hasPassed: boolean }): void {
    this.#length = hasPassed === this.hasPassed ? this.#length + 1 : 1;
    this.hasPassed = hasPassed;
  }

  /** Whether enough runs agree. */
  isDecisive({ passes, failures }: Pace): boolean {
    return this.#length >= (this.hasPassed ? passes : failures);
  }
}

/** Starts the runs of one check, one at a time. All times are by `performance.now()`. */
export class CheckLoop {
  readonly #pace: Pick<Pace, "intervalMs">;
  readonly #extraRunAt: () => number;
  #regularRunAt = Infinity;
  /** The part of the interval that follows the next regular run. */
  #share = 1;
  #pause = new AbortController();

  /** `extraRunAt` tells when a run is needed between the regular ones. */
  constructor(pace: Pick<Pace, "intervalMs">, extraRunAt = (): number => Infinity) {
    this.#pace = pace;
    this.#extraRunAt = extraRunAt;
  }

  /** Begins the regular runs anew, with one that is due at once. */
  start(): void {
    this.#regularRunAt = performance.now();
    // The first pause is shortened at random, so that an agent's checks do not all run at once.
    this.#share = 1 - Math.random() / 2;
    this.wake();
  }

  /** Ends the regular runs until the next `start`. */
  stop(): void {
    this.#regularRunAt = Infinity;
  }

  /** Call this when `extraRunAt` has become earlier. */
  wake(): void {
    this.#pause.abort();
  }

  /** Resolves when the signal has aborted, and the last run has ended. */
  async run(
    runOnce: (run: { readonly isRegular: boolean }) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const wake = (): void => this.wake();
    signal.addEventListener("abort", wake, { once: true });
    while (!signal.aborted) {
      const now = performance.now();
      const dueAt = Math.min(this.#regularRunAt, this.#extraRunAt());
      if (now < dueAt) {
        this.#pause = new AbortController();
        await sleep(dueAt - now, this.#pause.signal);
        continue;
      }
      const isRegular = now >= this.#regularRunAt;
      if (isRegular) {
        this.#regularRunAt = now + this.#share * this.#pace.intervalMs;
        this.#share = 1;
      }
      await runOnce({ isRegular });
    }
  }
}
