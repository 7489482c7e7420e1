import { SLICE } from "../base/index.ts";

/**
 * Calls `work` for each item without awaiting it, and yields to the event loop about once a
 * millisecond.
 */
export async function eachInSlices<T>(
  items: Iterable<T>,
  work: (item: T) => unknown,
): Promise<void> {
  const sliceMs = SLICE.nanoseconds / 1e6;
  let sliceEnd = performance.now() + sliceMs;
  for (const item of items) {
    work(item);
    if (performance.now() < sliceEnd) continue;
    await new Promise(setImmediate);
    sliceEnd = performance.now() + sliceMs;
  }
}
