import { formatDuration, SLICE } from "../../../common/base/index.ts";

/** The limit for the time of all slices of one run. The pauses between slices do not count. */
const WORK_MS_MAX = 10_000;
/** Reading the clock costs as much as a step, so the clock is not read after every step. */
const STEPS_PER_CHECK = 8;

type Work = Generator<unknown, unknown, unknown>;

/**
 * Runs a generator in slices, so that a large file delays no DNS answer. Liquid's own runners never
 * yield to the event loop. Liquid's generators yield other generators, and get back what those
 * return or throw. At the time limit, an error is thrown into the innermost generator.
 */
export async function runInSlices<T>(
  root: Iterator<unknown, T, never>,
  workMsMax = WORK_MS_MAX,
): Promise<T> {
  const stack = [root as Work];
  let value: unknown;
  let isError = false;
  let [workMs, startedAt] = [0, performance.now()];
  for (let steps = 1, work; (work = stack.at(-1)) !== undefined; steps++) {
    try {
      const result: IteratorResult<unknown> = isError ? work.throw(value) : work.next(value);
      value = result.value;
      isError = false;
      if (result.done === true) stack.pop();
      if (isWork(value)) stack.push(value);
    } catch (error) {
      [value, isError] = [error, true];
      stack.pop();
    }
    const sliceMs = steps % STEPS_PER_CHECK === 0 && !isError ? performance.now() - startedAt : 0;
    if (sliceMs < SLICE.nanoseconds / 1e6) continue;
    workMs += sliceMs;
    isError = workMs > workMsMax;
    if (isError) value = new Error(`the rendering takes more than ${formatDuration(workMsMax)}`);
    await new Promise(setImmediate);
    startedAt = performance.now();
  }
  if (isError) throw value;
  return value as T;
}

export function isWork(value: unknown): value is Work {
  return typeof (value as Work | undefined)?.throw === "function";
}
