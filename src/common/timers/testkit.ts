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
