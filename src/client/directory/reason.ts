import { backoffMs } from "../../common/base/index.ts";
/**
 * The shortest time between two writes of a new cause, even if a check alternates between causes.
 */
const CAUSE_PAUSE_MS = 5_000;
/**
 * The pause before a changed text with the same cause is stored. It doubles with each such write.
 */
const DETAIL_BACKOFF = { firstMs: 60_000, maxMs: 3_600_000 };

/**
 * Limits how often the reason of a failing instance is rewritten. A check's text may contain a time
 * or a count that differs at each run, and each new reason is a write to the cluster. So a new
 * cause (see `causeOf`) replaces the stored reason once two runs in a row have reported it, and
 * other changes of the text are stored only rarely. Times are milliseconds of a monotonic clock.
 */
export class StoredReason {
  #text: string;
  #storedAtMs: number;
  #detailWrites = 0;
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
    const pauseMs = isNewCause ? CAUSE_PAUSE_MS : backoffMs(DETAIL_BACKOFF, this.#detailWrites);
    if (text === this.#text || nowMs - this.#storedAtMs < pauseMs) return this.#text;
    this.#detailWrites = isNewCause ? 0 : this.#detailWrites + 1;
    this.#storedAtMs = nowMs;
    return (this.#text = text);
  }
}

/**
 * The cause is the reason with its numbers, times and ids masked. An HTTP status or an exit status
 * is not masked.
 */
function causeOf(reason: string): string {
  return reason.replace(/(status \d+)|[\w.:+-]+/g, (word, status?: string) =>
    status === undefined && /\d/.test(word) ? "#" : word,
  );
}
