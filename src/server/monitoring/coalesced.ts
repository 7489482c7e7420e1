import { sleep } from "../../common/timers/index.ts";

/** This many calls run without a pause; after these, one call runs in each period. */
const BURST = 4;
const PERIOD_MS = 250;

/**
 * Costly work whose result is shared by all callers that asked before the work began. However many
 * callers there are, it runs a few times a second at most.
 */
export class Coalesced<T> {
  readonly #work: () => Promise<T>;
  readonly #pause: (ms: number) => Promise<void>;
  readonly #now: () => number;
  #next: Promise<T> | undefined;
  #latest: Promise<unknown> | undefined;
  /**
   * The time up to which the rate limit is used up. Each run moves it forward by one period, and
   * the run waits until it is at most `BURST` periods ahead of now.
   */
  #paidAt = 0;

  constructor(
    work: () => Promise<T>,
    time = { now: () => performance.now(), pause: (ms: number) => sleep(ms) },
  ) {
    this.#work = work;
    this.#pause = time.pause;
    this.#now = time.now;
  }

  /**
   * Resolves to the result of the next run, which begins after this call. Callers that ask before
   * it begins share it.
   */
  ask(): Promise<T> {
    this.#next ??= this.#begin();
    return this.#next;
  }

  async #begin(): Promise<T> {
    await this.#latest?.catch(() => {});
    const now = this.#now();
    this.#paidAt = Math.max(this.#paidAt, now) + PERIOD_MS;
    const earlyMs = this.#paidAt - BURST * PERIOD_MS - now;
    if (earlyMs > 0) await this.#pause(earlyMs);
    this.#next = undefined;
    const result = this.#work();
    this.#latest = result;
    return result;
  }
}
