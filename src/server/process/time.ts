import { after } from "../../common/timers/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";

/** Time in each turn of the event loop for sliced work, all callers together. */
const TURN_MS = 4;
/**
 * A caller of `turnIsSpent` that passes `since` may work this long from that time on, even if the
 * turn is spent.
 */
const OWN_SHARE_MS = 2;

/** The clock and the turns of the event loop. */
export class LoopTime implements TimePort {
  #turnBegan = 0;
  #isMarked = false;

  now(): number {
    return performance.now();
  }

  turnIsSpent(since = Number.NEGATIVE_INFINITY): boolean {
    const now = performance.now();
    return now - this.#turnBeganAt(now) >= TURN_MS && now - since >= OWN_SHARE_MS;
  }

  /** Whether this turn has lasted at least `ms`. */
  turnHasLasted(ms: number): boolean {
    const now = performance.now();
    return now - this.#turnBeganAt(now) >= ms;
  }

  /** The first call in a turn marks the beginning of that turn. */
  #turnBeganAt(now: number): number {
    if (this.#isMarked) return this.#turnBegan;
    this.#isMarked = true;
    this.#turnBegan = now;
    setImmediate(() => {
      this.#isMarked = false;
    });
    return now;
  }

  nextTurn(): Promise<void> {
    return new Promise((resume) => {
      setImmediate(resume);
    });
  }

  soon(work: () => void): void {
    setImmediate(work);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resume) => {
      after(ms, resume).unref();
    });
  }
}

/** All sliced work of the process shares this instance, and so shares the time of each turn. */
export const loopTime = new LoopTime();
