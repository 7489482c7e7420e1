import type { TestContext } from "node:test";

const DAY_MS = 24 * 3_600_000;
/** The longest time of Node's timers. */
export const STEP_MS_MAX = 2 ** 31 - 1;

/**
 * Timers that the test controls. As in Node, those with a time that is too long fire after 1 ms.
 */
export class MockTimers {
  readonly #context: TestContext;

  constructor(context: TestContext) {
    this.#context = context;
    context.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    for (const name of ["setTimeout", "setInterval"] as const) {
      const mocked = globalThis[name] as (work: () => void, ms: number) => NodeJS.Timeout;
      const likeNode = (work: () => void, ms: number) => mocked(work, ms <= STEP_MS_MAX ? ms : 1);
      Object.assign(globalThis, { [name]: likeNode });
    }
  }

  /**
   * Advances the time in steps of a day. After each step, code that waits for promises continues.
   */
  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= DAY_MS) {
      this.#context.mock.timers.tick(Math.min(left, DAY_MS));
      await new Promise((resolve) => {
        setImmediate(resolve);
      });
    }
  }
}

/** Virtual time advances by this much in each step. */
const VIRTUAL_STEP_MS = 20;
/** The turns of the event loop in each step. A call to a member in this process takes a few. */
const TURNS_PER_STEP = 8;

interface VirtualTimer {
  due: number;
  readonly fire: () => void;
}

/**
 * For the rest of the test, the clocks and global timers of this process count turns of the event
 * loop. Time then runs up to 20 times as fast, and stands still while the process computes or has
 * no CPU. So a test can wait out a short TTL, and a busy machine cannot make a renewal late.
 *
 * The clock does not wait for other processes, threads or files, and tests that run at the same
 * time would share it. Do not call `fetch` meanwhile: these timers lack the `refresh` that it uses.
 */
export function useVirtualTime({ signal }: TestContext): void {
  const { setTimeout, setInterval, clearTimeout, clearInterval } = globalThis;
  const [monotonicNow, wallNow] = [performance.now, Date.now];
  let now = performance.now();
  const epoch = Date.now() - now;
  const timers = new Map<NodeJS.Timeout, VirtualTimer>();

  const stop = (handle: NodeJS.Timeout): void => {
    timers.delete(handle);
    clearInterval(handle);
  };
  const starter =
    (kind: "once" | "repeated") =>
    (work: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): NodeJS.Timeout => {
      const fire = (): void => {
        if (kind === "once") stop(handle);
        else timer.due = now + ms;
        work(...args);
      };
      const timer = { due: now + ms, fire };
      // The real timer keeps the process alive, and takes over if it outlives the test.
      const handle = setInterval(() => signal.aborted && fire(), ms);
      timers.set(handle, timer);
      return handle;
    };
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      now += VIRTUAL_STEP_MS;
      const due = Array.from(timers).filter(([, timer]) => timer.due <= now);
      due.sort(([, a], [, b]) => a.due - b.due);
      for (const [handle, { fire }] of due) if (timers.has(handle)) fire();
      for (let turn = 0; turn < TURNS_PER_STEP; turn++) await new Promise(setImmediate);
      await new Promise((resume) => setTimeout(resume, 1));
    }
  };

  // `t.mock` would keep a record of each call.
  Object.assign(globalThis, { setTimeout: starter("once"), setInterval: starter("repeated") });
  Object.assign(globalThis, { clearTimeout: stop, clearInterval: stop });
  // As on a real clock, two readings differ.
  [performance.now, Date.now] = [() => (now += 0.001), () => Math.round(epoch + now)];
  signal.addEventListener("abort", () => {
    Object.assign(globalThis, { setTimeout, setInterval, clearTimeout, clearInterval });
    [performance.now, Date.now] = [monotonicNow, wallNow];
  });
  void run();
}
