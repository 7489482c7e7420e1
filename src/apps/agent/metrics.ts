import type { Family } from "../../common/observe/index.ts";

/**
 * Merges metric families of the same name. Parts of one kind report the same names, and `/metrics`
 * may list a name only once.
 */
export function joinFamilies(families: readonly Family[]): Family[] {
  return Array.from(Map.groupBy(families, ({ name }) => name).values(), (same) => ({
    ...same[0]!,
    samples: () => same.flatMap((one) => [...one.samples()]),
  }));
}
