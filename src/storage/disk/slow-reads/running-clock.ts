/** The interval of the clock's timer, and the most for which one wait for the processor counts. */
const STEP_MS = 25;

/**
 * Measures short spans without the time for which the process was kept from running, as beside busy
 * programs or under a CPU limit. A timer reads the clock at each step, so a longer gap between two
 * readings was a wait for the processor. The timer stops `spanMs` after the last use of the clock,
 * and later time counts in full. A punctual timer stops at once unless `isWaiting` holds, so a lone
 * read on a calm machine costs one wake-up.
 */
export class RunningClock {
  readonly #time: Time;
  readonly #steps: number;
  readonly #isWaiting: () => boolean;
  #stepsLeft = 0;
  #readAt = 0;
  #lostMs = 0;

  constructor(time: Time, spanMs: number, isWaiting: () => boolean) {
    this.#isWaiting = isWaiting;
    this.#time = time;
    this.#steps = Math.ceil(spanMs / STEP_MS);
  }

  /** Milliseconds since an arbitrary moment. */
  now(): number {
    const now = this.#read();
    const isStopped = this.#stepsLeft === 0;
    // The step that is under way may be nearly over.
    this.#stepsLeft = this.#steps + 1;
    if (isStopped) void this.#runTimer();
    return now;
  }

  #read(): number {
    const now = this.#time.now();
    if (this.#stepsLeft > 0) this.#lostMs += Math.max(0, now - this.#readAt - STEP_MS);
    this.#readAt = now;
    return now - this.#lostMs;
  }

  async #runTimer(): Promise<void> {
    while (this.#stepsLeft > 0) {
      const begun = this.#time.now();
      await this.#time.sleep(STEP_MS);
      this.#read();
      const isPunctual = this.#readAt - begun < 1.5 * STEP_MS;
      this.#stepsLeft = isPunctual && !this.#isWaiting() ? 0 : this.#stepsLeft - 1;
    }
  }
}

/** A monotonic clock, in milliseconds. */
export interface Time {
  now(): number;
  sleep(ms: number): Promise<void>;
}
