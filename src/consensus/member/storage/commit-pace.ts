/** The longest wait of a change. With the timer's interval and the write, that stays within 5 s. */
const DEFER_MS_MAX = 4500;
/** So many commits in a row are not deferred after a quiet time. One returns each `DEFER_MS_MAX`. */
const BURST = 4;
/** Writes have ended after this pause. A copy of the file one second after the last write has it. */
const QUIET_MS = 700;

/**
 * Decides when small changes are worth a commit of the database file. A commit costs two flushes
 * and several blocks however little it holds, and the log has made the changes durable already.
 * So steady writes share one commit in a few seconds, while occasional ones get theirs at once.
 * Times are monotonic milliseconds.
 */
export class CommitPace {
  /** A token bucket, stored as the time from which it has a token. */
  #allowedAt = Number.NEGATIVE_INFINITY;
  #index = 0;
  #indexSince = 0;

  /** To be asked at each interval of the timer while changes wait. */
  isDue(now: number, appliedIndex: number): boolean {
    if (appliedIndex !== this.#index) this.#indexSince = now;
    this.#index = appliedIndex;
    return now >= this.#allowedAt || now - this.#indexSince >= QUIET_MS;
  }

  /** A commit begins, for whatever reason. It takes a token if there is one, and leaves no debt. */
  committed(now: number): void {
    const capped = Math.max(this.#allowedAt, now - (BURST - 1) * DEFER_MS_MAX);
    this.#allowedAt = Math.min(capped, now) + DEFER_MS_MAX;
  }
}
