/** A timer may fire this much early, because Node cuts its start and its length to milliseconds. */
const TIMER_EARLY_MS = 2;

/** The moment by which a call must be done, on the monotonic clock. */
export class Deadline {
  static readonly never: Deadline = new Deadline(undefined);
  readonly #at: number | undefined;

  private constructor(at: number | undefined) {
    this.#at = at;
  }

  static in(ms: number): Deadline {
    return new Deadline(performance.now() + ms);
  }

  /** Like `in`, but 0 and less are no limit. */
  static within(ms: number): Deadline {
    return ms > 0 ? Deadline.in(ms) : Deadline.never;
  }

  /** Undefined if there is no limit. */
  get remainingMs(): number | undefined {
    return this.#at === undefined ? undefined : Math.max(0, this.#at - performance.now());
  }

  get expired(): boolean {
    return this.#at !== undefined && performance.now() > this.#at - TIMER_EARLY_MS;
  }
}
