import { SLICE } from "../base/index.ts";

/** Reading the clock costs as much as a step, so the clock is not read after every step. */
const STEPS_PER_CHECK = 8;

type Work = Generator<unknown, unknown, unknown>;

/**
 * Runs a generator in slices, with a turn of the event loop between them. The generator may yield
 * other generators, as those of Liquid do, and gets back what they return or throw. When all slices
 * together have taken `workMsMax`, the error `tooSlow` is thrown into the innermost generator. The
 * pauses between slices do not count.
 */
export async function runInSlices<T>(
  root: Iterator<unknown, T, never>,
  { workMsMax, tooSlow }: { readonly workMsMax: number; readonly tooSlow: string },
): Promise<T> {
  const stack = [root as Work];
  let value: unknown;
  let isError = false;
  let workMs = 0;
  let startedAt = performance.now();
  for (let steps = 1, work; (work = stack.at(-1)) !== undefined; steps++) {
    try {
      const result: IteratorResult<unknown> = isError ? work.throw(value) : work.next(value);
      value = result.value;
      isError = false;
      if (result.done === true) stack.pop();
      if (isWork(value)) stack.push(value);
    } catch (error) {
      value = error;
      isError = true;
      stack.pop();
    }
    const sliceMs = steps % STEPS_PER_CHECK === 0 && !isError ? performance.now() - startedAt : 0;
    if (sliceMs < SLICE.nanoseconds / 1e6) continue;
    workMs += sliceMs;
    isError = workMs > workMsMax;
    if (isError) value = new Error(tooSlow);
    await new Promise(setImmediate);
    startedAt = performance.now();
  }
  if (isError) throw value;
  return value as T;
}

export function isWork(value: unknown): value is Work {
  return typeof (value as Work | undefined)?.throw === "function";
}
