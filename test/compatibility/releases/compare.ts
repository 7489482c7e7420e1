/** Finds the differences between the results of two builds, and the rows that accept them. */
import type { Accepted, Pair, Results } from "./part.ts";
import { isSince, type Release } from "./releases.ts";

export interface Difference extends Pair<string> {
  readonly release: Release;
  readonly name: string;
}

export function differencesOf(release: Release, results: Pair<Results>): Difference[] {
  return [...results.before]
    .map(([name, before]) => ({
      release,
      name,
      before,
      after: results.after.get(name) ?? "(missing)",
    }))
    .filter(({ before, after }) => before !== after);
}

function accepts(row: Accepted, difference: Difference): boolean {
  return (
    isSince(row.until, difference.release) &&
    row.name.test(difference.name) &&
    (row.before?.test(difference.before) ?? true) &&
    (row.after?.test(difference.after) ?? true)
  );
}

export function unaccepted(
  differences: readonly Difference[],
  rows: readonly Accepted[],
): Difference[] {
  return differences.filter((difference) => !rows.some((row) => accepts(row, difference)));
}

export function unusedRows(
  differences: readonly Difference[],
  rows: readonly Accepted[],
): Accepted[] {
  return rows.filter((row) => !differences.some((difference) => accepts(row, difference)));
}
