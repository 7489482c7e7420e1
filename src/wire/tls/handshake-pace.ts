/** Handshakes may fill the event loop up to this share of its time. */
const BUSY_SHARE_MAX = 0.6;
/** Even on a busier loop a handshake may begin this often. That is about a tenth of the time. */
const GUARANTEED_EVERY_MS = 25;
/** Guaranteed handshakes that were not used are saved, up to this many. */
const SAVED_MAX = 32;

/** Milliseconds in which the event loop has worked and waited, since the process began. */
interface LoopTimes {
  readonly active: number;
  readonly idle: number;
}

/**
 * Decides whether the event loop has time for another TLS handshake. Connected clients come first:
 * a storm of new clients gets the time that is to spare, and a small share if there is none.
 */
export class HandshakePace {
  readonly #loopTimes: () => LoopTimes;
  /** When the last handshake began. */
  #last: LoopTimes = { active: 0, idle: 0 };
  #saved = SAVED_MAX;

  constructor(loopTimes: () => LoopTimes = () => performance.eventLoopUtilization()) {
    this.#loopTimes = loopTimes;
  }

  /** Whether a handshake may begin now. If so, it is counted. */
  admits(): boolean {
    const now = this.#loopTimes();
    const activeMs = now.active - this.#last.active;
    const passedMs = activeMs + now.idle - this.#last.idle;
    const saved = Math.min(SAVED_MAX, this.#saved + passedMs / GUARANTEED_EVERY_MS);
    if (saved < 1 && activeMs >= BUSY_SHARE_MAX * passedMs) return false;
    this.#saved = Math.max(0, saved - 1);
    this.#last = now;
    return true;
  }
}
