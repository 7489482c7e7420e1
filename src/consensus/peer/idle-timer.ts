import { after, type Timer } from "../../common/timers/index.ts";

/** Calls a function once when nothing was received for a time. */
export class IdleTimer {
  readonly #ms: number;
  readonly #onIdle: () => void;
  #heardAt = performance.now();
  #timer: Timer;

  constructor(ms: number, onIdle: () => void) {
    this.#ms = ms;
    this.#onIdle = onIdle;
    this.#timer = this.#lookAfter(ms);
  }

  /**
   * Notes that something was received. This only reads the clock: the timer runs on, and checks the
   * time when it fires.
   */
  heard(): void {
    this.#heardAt = performance.now();
  }

  stop(): void {
    this.#timer.stop();
  }

  #lookAfter(ms: number): Timer {
    return after(ms, () => this.#look()).unref();
  }

  #look(): void {
    const restMs = this.#heardAt + this.#ms - performance.now();
    // A timer may be early by a fraction of a millisecond.
    if (restMs < 1) this.#onIdle();
    else this.#timer = this.#lookAfter(restMs);
  }
}
