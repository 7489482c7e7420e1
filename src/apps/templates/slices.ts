import { SLICE } from "../../common/base/index.ts";

type Work = Iterator<unknown, unknown, unknown>;

/**
 * Runs a generator in slices, so that a large file delays no DNS answer. Liquid's generators yield
 * other generators, and get back what those return or throw. Liquid's own ways to run them never
 * leave the turn of the event loop.
 */
export async function runInSlices<T>(root: Iterator<unknown, T, never>): Promise<T> {
  const stack = [root as Work];
  let [method, value]: ["next" | "throw", unknown] = ["next", undefined];
  let pauseAt = sliceEnd();
  while (stack.length > 0) {
    try {
      const step: IteratorResult<unknown> = stack.at(-1)![method]!(value);
      if (step.done === true) stack.pop();
      [method, value] = ["next", step.value];
      if (isWork(value)) stack.push(value);
    } catch (error) {
      stack.pop();
      [method, value] = ["throw", error];
    }
    if (performance.now() < pauseAt) continue;
    await new Promise((resolve) => setImmediate(resolve));
    pauseAt = sliceEnd();
  }
  if (method === "throw") throw value;
  return value as T;
}

function sliceEnd(): number {
  return performance.now() + SLICE.nanoseconds / 1e6;
}

function isWork(value: unknown): value is Work {
  return typeof (value as Partial<Work> | undefined)?.throw === "function";
}
