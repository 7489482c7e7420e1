/** Compares what a command has printed with the output that a page of the manual shows. */
import assert from "node:assert/strict";

/** The parts that differ between two runs. The group `fixed` finds the numbers that do not. */
const VARYING = new RegExp(
  [
    // Members are listed in the order of their random ids, and any of them can be the leader.
    /\bm\d\b/,
    // Ids, hashes and codes. A long number matches here too, so they take the punctuation after
    // them as shorter numbers do.
    /\b[\da-f]{6,16}\b(?:[.:,](?!\d))?/,
    // Counts such as "3 of 3" and "1 added", and ports.
    /(?<fixed>\b\d of \d\b|\b\d{1,5} (?:added|changed|deleted)\b|(?<=[a-z]):\d{4}\b)/,
    // Other numbers, dates and times, with the unit of a size or a duration.
    /\b\d[\d.:,TZ-]{0,30}(?: ?(?:[kKMG]i?B|B|[mµ]?s)\b)?/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "g",
);

/** The characters that have a meaning in a regular expression. */
const SPECIAL = /[$()*+.?[\\\]^{|}]/g;

function normalize(text: string): string {
  return text
    .replaceAll(VARYING, (_, fixed?: string) => fixed ?? "#")
    .replaceAll(/\s+/g, " ")
    .trim();
}

/**
 * Throws unless `printed` is what the page shows. Ids, numbers, times, sizes, the members' names and
 * white space may differ. `...` in `shown` stands for any text, also for none.
 */
export function assertShown(printed: string, shown: string): void {
  const parts = shown.split("...").map((part) => normalize(part).replaceAll(SPECIAL, "\\$&"));
  const isShown = new RegExp(`^${parts.join(".*")}$`).test(normalize(printed));
  assert.ok(isShown, `the page shows:\n${shown}\nbut the command printed:\n${printed}`);
}
