/**
 * `node tools/suites/nightly.ts`: prints the jobs of `.github/workflows/nightly.yml` as a JSON
 * array. It needs no `npm ci`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { SAMPLES } from "./samples.ts";
import { type Suite, SUITES } from "./table.ts";

/** The samples of these suites leave out whole parts: older releases, most faults, most bursts. */
const BEYOND_SAMPLES: readonly string[] = ["releases", "failover", "bounds", "pods"];
/** Kubernetes replaces pods by other rules with the feature gate MaxUnavailableStatefulSet. */
const WITH_GATE: readonly string[] = ["pods --gate on", "drill --gate on"];

/** The arguments of `npm run suite` for what no sample covers, and for each `--planted`. */
export function nightlyRuns(): string[] {
  const suites = Object.values(SUITES).flat();
  const sampled = new Set(SAMPLES.map((sample) => sample.split(" ")[0]));
  return [
    ...suites.map(({ name }) => name).filter((name) => !sampled.has(name)),
    ...BEYOND_SAMPLES,
    ...WITH_GATE,
    ...suites.filter(hasPlantedBugs).map(({ name }) => `${name} --planted`),
  ];
}

/** The first comment of a suite's file names its arguments. */
function hasPlantedBugs({ file }: Suite): boolean {
  const [usage = ""] = readFileSync(join(ROOT, file), "utf8").split("*/");
  return usage.includes("--planted");
}

if (import.meta.main) console.log(JSON.stringify(nightlyRuns()));
