/** A disk that has not answered for this long may have begun to hang. */
const TRUST_MS = 100;
/** Up to this duration, blocking costs the event loop about as much as using a thread. */
const FAST = { ms: 0.1, bytesPerMs: 500_000 };
/**
 * The disk is slow when recent blocking reads have exceeded `FAST` by `slowMs` in total. One read
 * counts for at most `eachMsMax`, because a busy machine interrupts single reads for a long time.
 */
const EXCESS = { slowMs: 3, eachMsMax: 2 };
/** A read of this duration shows a slow disk by itself, also in a thread. */
export const LONG_READ_MS = 100;
/** A slow disk is tried again after `factor` times its last read, so trials block 2 % of the time. */
const PAUSE = { factor: 50, msMin: 20, msMax: 1000 };

/** Decides whether the next read may block the event loop. All times are in milliseconds. */
export interface ReadPace {
  mayBlock(now: number): boolean;
  /** Whether the following reads will go to threads, too. */
  isSlow(now: number): boolean;
  /** A blocking read has ended. */
  blocked(now: number, tookMs: number, bytes: number): void;
  /** A read in a thread has ended. */
  loaded(now: number, tookMs: number): void;
}

/**
 * Lets a read block only if the disk has just answered, and is not slow. The time of a read in a
 * thread includes the wait for the event loop, so only blocking reads can show that a disk is fast.
 */
export class MeasuredPace implements ReadPace {
  #trustedUntil = Number.NEGATIVE_INFINITY;
  #slowUntil = Number.NEGATIVE_INFINITY;
  #excessMs = 0;

  mayBlock(now: number): boolean {
    return now < this.#trustedUntil;
  }

  isSlow(now: number): boolean {
    return now < this.#slowUntil;
  }

  blocked(now: number, tookMs: number, bytes: number): void {
    const excessMs = Math.min(tookMs - FAST.ms - bytes / FAST.bytesPerMs, EXCESS.eachMsMax);
    this.#excessMs = Math.max(0, Math.min(this.#excessMs + excessMs, EXCESS.slowMs));
    if (this.#excessMs === EXCESS.slowMs || tookMs >= LONG_READ_MS) this.#pause(now, tookMs);
    else this.#trustedUntil = now + TRUST_MS;
  }

  loaded(now: number, tookMs: number): void {
    if (tookMs >= LONG_READ_MS) this.#pause(now, tookMs);
    else if (!this.isSlow(now)) this.#trustedUntil = now + TRUST_MS;
  }

  #pause(now: number, tookMs: number): void {
    this.#trustedUntil = now;
    this.#slowUntil = now + Math.max(PAUSE.msMin, Math.min(tookMs * PAUSE.factor, PAUSE.msMax));
  }
}
