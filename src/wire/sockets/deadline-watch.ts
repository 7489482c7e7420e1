import { every, type Timer } from "../../common/timers/index.ts";
/** Calls that may have deadlines. */
export interface DeadlineSource {
  readonly deadlines: { readonly size: number };
  /** Ends the calls whose deadline has passed. `nowMs` is from `performance.now()`. */
  expire(nowMs: number): void;
}

/** Checks deadlines with a timer that runs only while there are any. */
export class DeadlineWatch {
  readonly #source: DeadlineSource;
  readonly #everyMs: number;
  #timer: Timer | undefined;

  constructor(source: DeadlineSource, everyMs: number) {
    this.#source = source;
    this.#everyMs = everyMs;
  }

  /** Call this when a call with a deadline may have begun. */
  wake(): void {
    if (this.#timer !== undefined || this.#source.deadlines.size === 0) return;
    this.#timer = every(this.#everyMs, () => this.#look());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #look(): void {
    this.#source.expire(performance.now());
    if (this.#source.deadlines.size === 0) this.stop();
  }
}
