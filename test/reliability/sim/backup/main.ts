/**
 * The steps of `quord backup` with the real archive, against a store, members and clocks that fail.
 * `judge.ts` has the invariants. A seed is 20 simulated minutes.
 *
 *   npm run suite -- sim-backup [--seeds 500] [--from 1] [--faults lose,kill]
 *   npm run suite -- sim-backup --seed 7                  one seed again, with its log
 *   npm run suite -- sim-backup --planted [NAME ...]      finds each of the bugs in plants.ts
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { failingTest, runScript } from "../cluster/processes.ts";
import { type Fault, FAULTS } from "./faults.ts";
import { BACKUP_PLANTS } from "./plants.ts";
import { simulate } from "./run.ts";

/** Seeds to try before a bug counts as not found. */
const PLANTED_SEEDS_MAX = 100;

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));

const { values, positionals } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "500" },
    from: { type: "string", default: "1" },
    faults: { type: "string" },
    /** Stops at the first violation. */
    first: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
  allowPositionals: true,
});

async function runSeeds(): Promise<boolean> {
  const faults = values.faults?.split(",") as Fault[] | undefined;
  const unknown = faults?.find((fault) => !(fault in FAULTS));
  if (unknown !== undefined) throw new Error(`no fault ${unknown}, but ${Object.keys(FAULTS)}`);
  const from = Number(values.seed ?? values.from);
  const count = values.seed === undefined ? Number(values.seeds) : 1;
  let [seed, violations, restores] = [from, 0, 0];
  for (; seed < from + count && !(values.first && violations > 0); seed++) {
    const result = await simulate(seed, faults);
    restores += result.restores;
    if (values.seed !== undefined) console.log(result.lines.join("\n"));
    if (result.violation === undefined) continue;
    violations++;
    console.log(`VIOLATION in seed ${seed} (${result.faults}): ${result.violation}`);
  }
  console.log(`sim-backup: ${seed - from} seeds, ${restores} restores, ${violations} violations`);
  return violations === 0;
}

async function findPlants(): Promise<boolean> {
  const named = BACKUP_PLANTS.filter(({ name }) => positionals.includes(name));
  const plants = named.length > 0 ? named : BACKUP_PLANTS;
  let found = 0;
  for (const { name, what, foundBy } of plants) {
    const sign = await (typeof foundBy === "string"
      ? byTest(name, foundBy)
      : bySeeds(name, foundBy));
    if (sign !== undefined) found++;
    console.log(`${name}: ${what}\n    ${sign?.slice(0, 200) ?? "NOT FOUND"}`);
  }
  console.log(`planted: ${found} of ${plants.length} found`);
  return found === plants.length;
}

async function bySeeds(plant: string, faults: readonly Fault[]): Promise<string | undefined> {
  const args = ["--first", `--seeds=${PLANTED_SEEDS_MAX}`, `--faults=${faults}`];
  const lines: string[] = [];
  await runScript([import.meta.filename, ...args], (line) => lines.push(line), plant);
  return lines.find((line) => line.startsWith("VIOLATION"));
}

async function byTest(plant: string, file: string): Promise<string | undefined> {
  const failed = await failingTest(`${ROOT}${file}`, plant, () => {});
  return failed === "" ? undefined : `${file}: ${failed}`;
}

process.exitCode = (await (values.planted ? findPlants() : runSeeds())) ? 0 : 1;
