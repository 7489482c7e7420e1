import { setTimeout as sleep } from "node:timers/promises";

const ATTEMPTS_MS_MAX = 120_000;

/** Waits until a condition holds. The limit only turns a hang into a failure. */
export async function until(holds: () => unknown, timeoutMs = 60_000): Promise<void> {
  const end = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`never came true: ${holds}`);
    await sleep(10);
  }
}

/** Repeats an attempt until it succeeds. Rejects with the last error. */
export async function eventually<T>(attempt: () => Promise<T> | T): Promise<T> {
  for (const end = performance.now() + ATTEMPTS_MS_MAX; ; await sleep(250)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}
