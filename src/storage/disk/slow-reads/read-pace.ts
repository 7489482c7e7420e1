import type { Time } from "./running-clock.ts";

/** A disk that has not answered for this long may have begun to hang. */
const TRUST_MS = 100;
/** Up to this duration, blocking costs the event loop about as much as using a thread. */
const FAST = { ms: 0.1, bytesPerMs: 500_000 };
/**
 * The disk is slow when recent blocking reads have exceeded `FAST` by `slowMs` in total. One read
 * counts for at most `eachMsMax`, because a busy machine interrupts single reads for a long time.
 */
const EXCESS = { slowMs: 3, eachMsMax: 2 };
/** A read in a thread that takes this long shows a slow disk by itself. */
export const LONG_READ_MS = 100;
/**
 * After a blocking read of this duration, the next one takes a thread. That tells a slow disk from
 * a pause of the process. Shorter pauses are too frequent under a CPU limit to check each.
 */
const DOUBTFUL_MS = 250;
/** A slow disk is tried again after `factor` times its last read, so trials block 2 % of the time. */
const PAUSE = { factor: 50, msMin: 20, msMax: 1000 };

/**
 * Decides whether the next read may block the event loop. All times are in milliseconds. They come
 * from a `RunningClock`, except the duration of a blocking read, which that clock cannot measure.
 */
export interface ReadPace {
  mayBlock(now: number): boolean;
  /** Whether the following reads will go to threads, too. */
  isSlow(): boolean;
  /** A blocking read has ended. */
  blocked(now: number, tookMs: number, bytes: number): void;
  /** A read in a thread has ended. */
  loaded(now: number, tookMs: number): void;
}

/** All reads take a thread, and sequential ones read ahead. */
export const NEVER_BLOCKING: ReadPace = {
  mayBlock: () => false,
  isSlow: () => true,
  blocked() {},
  loaded() {},
};

/**
 * Lets a read block only if the disk has just answered, and is not slow. The time of a read in a
 * thread includes the wait for the event loop, so only blocking reads can show that a disk is fast.
 */
export class MeasuredPace implements ReadPace {
  readonly #time: Pick<Time, "now">;
  #trustedUntil = Number.NEGATIVE_INFINITY;
  /** In real time, so that a wrong verdict does not last longer on a busy machine. */
  #slowUntil = Number.NEGATIVE_INFINITY;
  #excessMs = 0;

  constructor(time: Pick<Time, "now">) {
    this.#time = time;
  }

  mayBlock(now: number): boolean {
    return now < this.#trustedUntil;
  }

  isSlow(): boolean {
    return this.#time.now() < this.#slowUntil;
  }

  blocked(now: number, tookMs: number, bytes: number): void {
    const excessMs = Math.min(tookMs - FAST.ms - bytes / FAST.bytesPerMs, EXCESS.eachMsMax);
    this.#excessMs = Math.max(0, Math.min(this.#excessMs + excessMs, EXCESS.slowMs));
    if (this.#excessMs === EXCESS.slowMs) this.#pause(tookMs * PAUSE.factor);
    else this.#trustedUntil = tookMs < DOUBTFUL_MS ? now + TRUST_MS : Number.NEGATIVE_INFINITY;
  }

  loaded(now: number, tookMs: number): void {
    if (tookMs >= LONG_READ_MS) this.#pause(tookMs);
    else if (!this.isSlow()) this.#trustedUntil = now + TRUST_MS;
  }

  #pause(ms: number): void {
    const until = this.#time.now() + Math.max(PAUSE.msMin, Math.min(ms, PAUSE.msMax));
    this.#trustedUntil = Number.NEGATIVE_INFINITY;
    this.#slowUntil = Math.max(this.#slowUntil, until);
  }
}
