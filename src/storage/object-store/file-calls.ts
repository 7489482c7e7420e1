import { after } from "../../common/timers/index.ts";
import { StoreError } from "./store.ts";

/** A call that takes longer counts as a failure. */
const SILENCE_MS = 60_000;
/** After a failure, the caller waits only this long for the call that cleans up. */
const CLEAN_UP_MS = 3000;
/**
 * While this many calls hang, `admit` refuses new work. Such calls cannot be cancelled, and each
 * holds a thread of the pool.
 */
const LATE_CALLS_MAX = 4;

/** Calls on a file system that may hang, such as a network share whose server is down. */
export class FileCalls {
  readonly #folder: string;
  /** The calls that have been under way for more than `SILENCE_MS`. */
  #late = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Throws a `StoreError` while so many calls hang that no more work may begin. */
  admit(): void {
    if (this.#late >= LATE_CALLS_MAX) throw this.#silent();
  }

  /**
   * Waits for `call`. Stops waiting and rejects when the signal is aborted, or with a `StoreError`
   * after `SILENCE_MS`. The call itself keeps running.
   */
  wait<T>(call: Promise<T>, signal?: AbortSignal): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    let isLate = false;
    const timer = after(SILENCE_MS, () => {
      isLate = true;
      this.#late++;
      reject(this.#silent());
    });
    void call.then(resolve, reject).then(() => (isLate ? this.#late-- : timer.stop()));
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    if (signal?.aborted === true) abort();
    return promise.finally(() => signal?.removeEventListener("abort", abort));
  }

  /** Waits at most `CLEAN_UP_MS` for a call, which keeps running after that. Never rejects. */
  async waitBriefly(call: Promise<unknown>): Promise<void> {
    const timeout = new AbortController();
    const timer = after(CLEAN_UP_MS, () => timeout.abort());
    await this.wait(call, timeout.signal).catch(() => {});
    timer.stop();
  }

  #silent(): StoreError {
    const cause = `has not answered for ${SILENCE_MS} ms`;
    return new StoreError("unavailable", `the file system of ${this.#folder} ${cause}`);
  }
}
