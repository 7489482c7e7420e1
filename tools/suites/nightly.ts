/**
 * All long checks, whole and with the seeds of a day: `npm run suite -- all`.
 *
 * `node tools/suites/nightly.ts` prints the names of the suites as a JSON array, which gives
 * `.github/workflows/nightly.yml` its jobs. That needs no `npm ci`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { runChosen } from "./runs.ts";
import { type Suite, SUITES } from "./table.ts";

const ALL: readonly Suite[] = Object.values(SUITES).flat();

/** Arguments for what a suite leaves out by default. Each gives a further run. */
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  sim: ["--copies"],
  // Kubernetes replaces pods by other rules with the feature gate MaxUnavailableStatefulSet.
  kubelet: ["--gate on"],
  pods: ["--gate on"],
  drill: ["--gate on"],
};

const DAY_MS = 24 * 60 * 60_000;
/** No suite runs more seeds than this, so no day repeats a seed of another. */
const SEEDS_PER_DAY = 10_000;
const DEADLINE_MS = 170 * 60_000;

/** Runs the suites that `args` choose, as in `runChosen`. Resolves with whether none failed. */
export function runAll(args: readonly string[]): Promise<boolean> {
  // Many suites have time limits, or use all cores, so each one has the machine to itself.
  const options = { lanes: 1, deadlineMs: DEADLINE_MS, engineFlags: [] };
  return runChosen(nightlyRuns(new Date()), args, options);
}

/** The arguments of `npm run suite` for each run of a day, which begins at midnight in UTC. */
export function nightlyRuns(date: Date): string[] {
  const day = Math.floor(date.getTime() / DAY_MS);
  return ALL.flatMap(({ name, file }) => {
    const source = readFileSync(join(ROOT, file), "utf8");
    const run = name + seedArguments(source, day);
    const variants = (VARIANTS[name] ?? []).map((variant) => `${run} ${variant}`);
    // A planted bug must be found within known seeds.
    const planted = usageIn(source).includes("--planted") ? [`${name} --planted`] : [];
    return [run].concat(variants, planted);
  });
}

/** A suite takes a range of seeds, one seed, or none. `readArguments` always takes one. */
function seedArguments(source: string, day: number): string {
  const usage = usageIn(source);
  if (usage.includes("--seeds ")) return ` --from ${day * SEEDS_PER_DAY}`;
  return usage.includes("--seed ") || source.includes("readArguments(") ? ` --seed ${day}` : "";
}

/** The first comment of a suite's file names its arguments. */
const usageIn = (source: string): string => source.split("*/")[0]!;

if (import.meta.main) console.log(JSON.stringify(ALL.map(({ name }) => name)));
