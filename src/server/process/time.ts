import { after } from "../../common/timers/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";

/** Time in each turn of the event loop for sliced work, all callers together. */
const TURN_MS = 4;
/**
 * A caller of `turnIsSpent` that passes `since` may work this long from that time on, even if the
 * turn is spent.
 */
const OWN_SHARE_MS = 2;
/**
 * A turn that has lasted this long gets an immediate that marks its end. Most turns are shorter,
 * and the immediate would cost them a further turn. They count together until the loop has slept.
 */
const MARKED_MS = 0.75;
/** The loop is calm if it has slept for more than `share` of the last `spanMs` or longer. */
const CALM = { spanMs: 20, share: 0.5 };

const DONE = Promise.resolve();

/** The clock and the turns of the event loop. */
export class LoopTime implements TimePort {
  readonly #idleMs: () => number;
  #turnBegan = 0;
  #isMarked = false;
  /** The sum of the loop's sleep when this turn began; NaN after a turn's marked end. */
  #sleptMs = Number.NaN;
  #span = { endedAt: 0, sleptMs: 0, wasCalm: false };

  /** `idleMs` returns for how long the loop has slept so far. A user's fake timers may hide that. */
  constructor(idleMs = (): number => performance.nodeTiming?.idleTime ?? 0) {
    this.#idleMs = idleMs;
  }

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
    const sleptMs = this.#idleMs();
    if (sleptMs !== this.#sleptMs) {
      this.#sleptMs = sleptMs;
      this.#turnBegan = now;
    } else if (now - this.#turnBegan >= MARKED_MS) {
      this.#isMarked = true;
      setImmediate(() => {
        this.#isMarked = false;
        this.#sleptMs = Number.NaN;
      });
    }
    return this.#turnBegan;
  }

  get #isCalm(): boolean {
    const now = performance.now();
    const spanMs = now - this.#span.endedAt;
    if (spanMs >= CALM.spanMs) {
      const sleptMs = this.#idleMs();
      const wasCalm = sleptMs - this.#span.sleptMs > CALM.share * spanMs;
      this.#span = { endedAt: now, sleptMs, wasCalm };
    }
    return this.#span.wasCalm && now - this.#turnBeganAt(now) < MARKED_MS;
  }

  nextTurn(): Promise<void> {
    return new Promise((resume) => {
      setImmediate(resume);
    });
  }

  soon(work: () => void, purpose?: "gather"): void {
    if (purpose === "gather" && this.#isCalm) void DONE.then(work);
    else setImmediate(work);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resume) => {
      after(ms, resume).unref();
    });
  }
}

/** All sliced work of the process shares this instance, and so shares the time of each turn. */
export const loopTime = new LoopTime();
