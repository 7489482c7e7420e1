import type { Slices } from "./slices.ts";

/**
 * `RUN_LENGTH` elements are sorted in one slice, and `STEPS_PER_SLICE` elements are merged in one
 * slice. Either takes about a millisecond.
 */
const RUN_LENGTH = 2000;
const STEPS_PER_SLICE = 10_000;

/**
 * A stable sort in slices: sorts short runs, then merges them in pairs. Does not change `items`.
 */
export function* sortInSlices<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
): Slices<T[]> {
  let runs: T[][] = [];
  for (let at = 0; at < items.length; at += RUN_LENGTH) {
    if (at > 0) yield;
    runs.push(items.slice(at, at + RUN_LENGTH).sort(compare));
  }
  while (runs.length > 1) {
    const merged: T[][] = [];
    for (let i = 0; i < runs.length; i += 2) {
      const [left, right] = [runs[i]!, runs[i + 1]];
      merged.push(right === undefined ? left : yield* merge(left, right, compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<T>(
  left: readonly T[],
  right: readonly T[],
  compare: (a: T, b: T) => number,
): Slices<T[]> {
  const merged: T[] = [];
  let [l, r] = [0, 0];
  while (l < left.length || r < right.length) {
    const takesLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
    merged.push(takesLeft ? left[l++]! : right[r++]!);
    if (merged.length % STEPS_PER_SLICE === 0) yield;
  }
  return merged;
}
