import { threadCpuMs } from "../../common/timers/index.ts";
import type { CpuPort } from "../../consensus/member/index.ts";

/** The shortest time that is judged. It spans several pauses of a container's CPU limit. */
const WINDOW_MS = 500;
/**
 * The event loop is starved if it had work but did not run for this share of the time. So neither
 * a loop that keeps up is starved, nor a busy one that gets over a quarter of a core.
 */
const WAITING_SHARE = 3 / 4;

/** Running totals in milliseconds. */
export interface LoopClocks {
  now(): number;
  /** The time in which the event loop waited for events. */
  idleMs(): number;
  usedMs(): number;
}

const CLOCKS: LoopClocks = {
  now: () => performance.now(),
  idleMs: () => performance.nodeTiming.idleTime,
  usedMs: threadCpuMs,
};

/**
 * How much of a processor the event loop gets. It has no timer, and measures only when it is asked,
 * so after a calm time it notices starvation one window late.
 */
export class LoopCpu implements CpuPort {
  readonly #clocks: LoopClocks;
  #judgedAt = Number.NEGATIVE_INFINITY;
  /** The time until `#judgedAt` in which the loop neither ran nor was idle. */
  #waitedMs = 0;
  #isStarved = false;

  constructor(clocks = CLOCKS) {
    this.#clocks = clocks;
  }

  usedMs(): number {
    return this.#clocks.usedMs();
  }

  isStarved(): boolean {
    const now = this.#clocks.now();
    const windowMs = now - this.#judgedAt;
    if (windowMs < WINDOW_MS) return this.#isStarved;
    const waitedMs = now - this.#clocks.idleMs() - this.usedMs();
    this.#isStarved = waitedMs - this.#waitedMs >= WAITING_SHARE * windowMs;
    this.#judgedAt = now;
    this.#waitedMs = waitedMs;
    return this.#isStarved;
  }
}

export const loopCpu = new LoopCpu();
