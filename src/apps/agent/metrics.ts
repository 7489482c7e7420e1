import type { Family } from "../../common/observe/index.ts";

/** Parts of one kind have families of the same name, and a page may list a name only once. */
export function joinFamilies(families: readonly Family[]): Family[] {
  return Array.from(Map.groupBy(families, ({ name }) => name).values(), (same) => ({
    ...same[0]!,
    samples: () => same.flatMap((one) => [...one.samples()]),
  }));
}
