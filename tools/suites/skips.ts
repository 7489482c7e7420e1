/**
 * `COMMAND 2>&1 | node tools/suites/skips.ts`: copies the output of checks, and fails at its end if
 * it reports a skip that is not listed here.
 */
import { createInterface } from "node:readline";
import { stripVTControlCharacters } from "node:util";

/** A part of the line that reports a skip, and why CI accepts that skip. */
const ACCEPTED: Readonly<Record<string, string>> = {
  "the cases are not in ../shared/cases": "they are not part of the repository",
  "== cases": "the suite's own line about the skip decides",
  "the official test suite is not in": "JSON Schema's suite is not part of the repository",
  "root writes everywhere": "CI runs as root, which most other checks need",
  "(needs failpoints)": "these tests of etcd inject faults into its Go code",
  "(left out of e2e: ": "the suite lists each such test with its own reason",
};

const REPORTS: readonly RegExp[] = [
  // A suite or a tool prints this word, also for one of its parts. `say` puts the time before it.
  /^(?:\d+\.\d s +)?skipped\b/,
  // `runs.ts` prints this verdict for the exit status 77, and after one of the other reports.
  /^== .*: skipped in \d+ s$/,
  // node:test marks a skipped test, a failing "todo" and an empty one in these ways.
  /^[﹣⚠] /,
  / # (?:skip|todo)\b/i,
];

/** The lines that report skips. A check that hides the output of another one prints these. */
export function skipsIn(output: string): string[] {
  return stripVTControlCharacters(output)
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => REPORTS.some((report) => report.test(line)));
}

const reasonFor = (skip: string): string | undefined =>
  Object.entries(ACCEPTED).find(([part]) => skip.includes(part))?.[1];

export function unlistedSkipsIn(output: string): string[] {
  return skipsIn(output).filter((skip) => reasonFor(skip) === undefined);
}

async function main(): Promise<void> {
  const skips: string[] = [];
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(line);
    skips.push(...skipsIn(line));
  }
  for (const skip of skips) {
    const reason = reasonFor(skip);
    if (reason === undefined) {
      console.log(`FAILED: tools/suites/skips.ts does not list this skip: ${skip}`);
      process.exitCode = 1;
    } else {
      console.log(`accepted, because ${reason}: ${skip}`);
    }
  }
}

if (import.meta.main) await main();
