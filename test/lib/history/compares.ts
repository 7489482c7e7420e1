import type { Compare, Pair } from "./types.ts";

/** The fields of a pair that can be compared, in the order of the API's `CompareTarget`. */
export const TARGETS = ["version", "createRevision", "modRevision", "value", "lease"] as const;

export function targetOf(compare: Compare): (typeof TARGETS)[number] {
  return TARGETS.find((target) => compare[target] !== undefined)!;
}

/** `pairs` are those in the span. Without any, all numbers are 0, and no value can be compared. */
export function holdsFor(compare: Compare, pairs: readonly Pair[]): boolean {
  const target = targetOf(compare);
  const fieldOf = (of: Partial<Pair>): bigint | number | string =>
    target === "lease" ? BigInt(`0x${of.lease ?? 0}`) : (of[target] ?? 0);
  const holds = (pair: Partial<Pair>): boolean => {
    const [a, b] = [fieldOf(pair), fieldOf(compare)];
    const results = { equal: a === b, notEqual: a !== b, less: a < b, greater: a > b };
    return results[compare.is ?? "equal"];
  };
  return pairs.length > 0 ? pairs.every(holds) : target !== "value" && holds({});
}
