/** The results of all runs of `gate`, `samples` and `all` in this checkout: one line of JSON each. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { digestOfSources } from "../last-build.ts";
import { withoutVersion } from "../publish/raise-version.ts";

export const RECORD_FILE: string = join(ROOT, "suite-runs.jsonl");

export interface Result {
  /** The name of a suite with its arguments. */
  readonly run: string;
  readonly verdict: "passed" | "skipped" | "FAILED";
  readonly seconds: number;
}

export interface Row extends Result {
  /** By `digestOfRelease`. */
  readonly sources: string;
  /** When the run ended, in the form of RFC 3339. */
  readonly at: string;
}

/**
 * Debian can withdraw a pinned package on the day of a release. No suite of the gate depends on the
 * pins but `release-check`, which the release's workflow repeats.
 */
const RENEWED_AFTER_THE_GATE = "tools/release/debian-pins.json";

/** A digest of the sources that raising the version does not change. Nor do pages and tests. */
export function digestOfRelease(root: string): string {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return digestOfSources(root, (path, content) =>
    path === RENEWED_AFTER_THE_GATE ? Buffer.alloc(0) : withoutVersion(path, content, version),
  );
}

/** The row begins with a line end, so that it stays readable after one that a crash has cut. */
export function append(file: string, row: Row): void {
  appendFileSync(file, `\n${JSON.stringify(row)}`);
}

/** The complete rows, oldest first. */
export function rowsOf(file: string): Row[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line) as Row];
    } catch {
      return [];
    }
  });
}

export const nameOf = (run: string): string => run.split(" ")[0]!;

/** A line for the last pass of each of these suites, and of each set of its arguments but seeds. */
export function lastPasses(names: readonly string[], rows: readonly Row[]): string[] {
  const passes = rows.filter(({ verdict }) => verdict === "passed");
  const last = new Map(passes.map((row) => [row.run.replace(/ --(seed|from) \d+/, ""), row]));
  return names.flatMap((name) => {
    const own = [...last.values()].filter(({ run }) => nameOf(run) === name);
    return own.length === 0 ? [`${"never".padEnd(30)} ${name}`] : own.map(lineOf);
  });
}

function lineOf({ at, sources, seconds, run }: Row): string {
  return `${at.slice(0, 10)}  ${sources.slice(0, 8)} ${`${seconds} s`.padStart(8)}  ${run}`;
}
