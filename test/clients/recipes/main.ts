/**
 * All recipes of `quord/client` under the faults of `quord/testing`.
 *
 *   npm run suite -- recipes [--from N] [--seeds N] [FAULT ...]   each fault, ten seeds
 *   npm run suite -- recipes --planted [NAME ...]                 finds the bugs of plants.ts
 */
import { parseArgs } from "node:util";
import { runScript } from "../../reliability/sim/cluster/processes.ts";
import { FAULT_NAMES } from "./faults.ts";
import { RECIPE_PLANTS } from "./plants.ts";
import { PATIENCE, run } from "./run.ts";

/** Most planted bugs cause a hang, so the search gives an act up sooner. */
const PLANTED_PATIENCE = 80;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "10" },
    patience: { type: "string", default: `${PATIENCE}` },
    planted: { type: "boolean", default: false },
  },
});

function count(flag: "from" | "seeds" | "patience"): number {
  if (/^[1-9]\d*$/.test(values[flag])) return Number(values[flag]);
  throw new Error(`--${flag} must be a whole number from 1 on`);
}

/** The names on the command line, or all. */
function chosen<T extends string>(names: readonly T[]): readonly T[] {
  const unknown = positionals.find((given) => !names.some((name) => name === given));
  if (unknown !== undefined) throw new Error(`${unknown} is none of ${names.join(", ")}`);
  return names.filter((name) => positionals.length === 0 || positionals.includes(name));
}

/** Stops at the first violation. */
async function runSeeds(): Promise<boolean> {
  const [from, seeds, patience] = [count("from"), count("seeds"), count("patience")];
  for (let seed = from; seed < from + seeds; seed++) {
    for (const fault of chosen(FAULT_NAMES)) {
      try {
        await run(fault, seed, patience);
      } catch (error) {
        console.log(`VIOLATION in ${fault}, seed ${seed}:`, error);
        return false;
      }
    }
    console.log(`seed ${seed}: all promises kept`);
  }
  return true;
}

async function findPlants(): Promise<boolean> {
  const names = chosen(RECIPE_PLANTS.map(({ name }) => name));
  let found = 0;
  for (const { name, what, fault } of RECIPE_PLANTS.filter((one) => names.includes(one.name))) {
    const lines: string[] = [];
    const args = [import.meta.filename, `--patience=${PLANTED_PATIENCE}`, fault];
    await runScript(args, (line) => lines.push(line), name);
    const violation = lines.find((line) => line.startsWith("VIOLATION"));
    if (violation !== undefined) found++;
    console.log(`${name}: ${what}\n    ${violation ?? "NOT FOUND"}`);
  }
  console.log(`planted: ${found} of ${names.length} found`);
  return found === names.length;
}

process.exitCode = (await (values.planted ? findPlants() : runSeeds())) ? 0 : 1;
