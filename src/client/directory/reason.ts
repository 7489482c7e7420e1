/** A check that alternates between causes writes no more often than this. */
const CAUSE_PAUSE_MS = 5_000;
/** Other changes of the text wait this long at first, and twice as long each time. */
const DETAIL_PAUSE_MS = { first: 60_000, max: 3_600_000 } as const;

/**
 * The reason that is stored for an instance while it keeps failing. A check's text may hold a time
 * or a count that differs at each run, and each stored reason is a write to the cluster. So a new
 * cause replaces the reason when two runs in a row have had it, and other changes only rarely.
 * Times are milliseconds of a monotonic clock.
 */
export class StoredReason {
  #text: string;
  #storedAtMs: number;
  #detailPauseMs: number = DETAIL_PAUSE_MS.first;
  #lastCause: string;

  constructor(text: string, nowMs: number) {
    this.#text = text;
    this.#storedAtMs = nowMs;
    this.#lastCause = causeOf(text);
  }

  /** Takes the reason of one more failed run, and returns the reason that is to be stored. */
  update(text: string, nowMs: number): string {
    const cause = causeOf(text);
    const isNewCause = cause === this.#lastCause && cause !== causeOf(this.#text);
    this.#lastCause = cause;
    const pauseMs = isNewCause ? CAUSE_PAUSE_MS : this.#detailPauseMs;
    if (text === this.#text || nowMs - this.#storedAtMs < pauseMs) return this.#text;
    const { first, max } = DETAIL_PAUSE_MS;
    this.#detailPauseMs = isNewCause ? first : Math.min(2 * pauseMs, max);
    this.#storedAtMs = nowMs;
    return (this.#text = text);
  }
}

/** A reason without its numbers, times and ids. A status of HTTP or of a program is kept. */
function causeOf(reason: string): string {
  return reason.replace(/(status \d+)|[\w.:+-]+/g, (word, status?: string) =>
    status === undefined && /\d/.test(word) ? "#" : word,
  );
}
