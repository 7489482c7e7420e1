/**
 * The time by which leases expire. It runs only while the leader can take renewals, so a holder
 * does not lose its lease because the leader was paused or waited for its disk.
 *
 * A paused process cannot stop a clock. So the leader allows the clock to run a little ahead, again
 * and again, and the clock stops by itself when no further allowance comes. All times are monotonic
 * milliseconds.
 */
export class LeaseClock {
  /** The clock runs until this time of the machine. */
  #runsUntil = Number.POSITIVE_INFINITY;
  /** How long the clock has stood still before its current run. */
  #stoodMs = 0;

  /** What this clock shows when the machine's clock shows `now`. */
  at(now: number): number {
    return Math.min(now, this.#runsUntil) - this.#stoodMs;
  }

  /** Lets the clock run for `ms` from `now` on. */
  allow(now: number, ms: number): void {
    this.#stoodMs += Math.max(0, now - this.#runsUntil);
    this.#runsUntil = now + ms;
  }

  /** A test is about to move the machine's clock forward. That time counts, unlike a pause. */
  skip(ms: number): void {
    this.#runsUntil += ms;
  }
}
