import { assert } from "../base/index.ts";

/** The longest time that a timer of Node can wait. Longer times are divided into steps. */
const STEP_MS_MAX = 2 ** 31 - 1;

/** A timer that can be stopped. The process does not end before it fires, except after `unref`. */
export class Timer {
  readonly #handle: NodeJS.Timeout;

  constructor(handle: NodeJS.Timeout) {
    this.#handle = handle;
  }

  stop(): void {
    // The timer is ref'd before it is cleared. Node would keep the expiry of an unref'd one, and
    // that must not get into the tools' start-up snapshot: see `resetTimers` in
    // tools/snapshot/entry.ts.
    clearTimeout(this.#handle.ref());
    // If a user's test has faked `clearTimeout`, the real timer is still running. It must not keep
    // the process alive.
    this.#handle.unref();
  }

  unref(): this {
    this.#handle.unref();
    return this;
  }
}

/**
 * Calls `work` once after `ms`, and never synchronously. If `ms` is not positive, the call comes as
 * soon as possible; if it is Infinity, never.
 */
export function after(ms: number, work: () => void): Timer {
  if (ms <= STEP_MS_MAX) return new Timer(setTimeout(work, Math.max(0, ms)));
  const timer = every(ms, () => {
    timer.stop();
    work();
  });
  return timer;
}

/** Calls `work` each time `ms` have passed. */
export function every(ms: number, work: () => void): Timer {
  assert(!Number.isNaN(ms), "a timer needs a duration");
  if (ms <= STEP_MS_MAX) return new Timer(setInterval(work, Math.max(0, ms)));
  const steps = Math.ceil(ms / STEP_MS_MAX);
  let left = steps;
  const step = (): void => {
    if (--left > 0) return;
    left = steps;
    work();
  };
  return new Timer(setInterval(step, steps === Infinity ? STEP_MS_MAX : ms / steps));
}

/** Resolves after `ms`, or earlier if the signal is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer.stop();
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = after(ms, done);
    signal?.addEventListener("abort", done);
    if (signal?.aborted === true) done();
  });
}
