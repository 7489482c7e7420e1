/**
 * Members on disks that fail: `faults.test.ts` and `power.test.ts` with a fault at every file call,
 * and then `rounds.test.ts` with as many rounds as you like.
 *
 *   npm run suite -- sim-member [--rounds 10000] [--seed N]
 */
import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { runRounds } from "./rounds.ts";
import { ALL_CALLS } from "./sample.ts";

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "10000" },
    seed: { type: "string", default: `${Date.now() % 1_000_000_000}` },
  },
});
execFileSync(process.execPath, [...process.execArgv, "--test", "faults.test.ts", "power.test.ts"], {
  cwd: import.meta.dirname,
  env: { ...process.env, [ALL_CALLS]: "1" },
  stdio: "inherit",
});
const options = { rounds: Number(values.rounds), seed: Number(values.seed) };
const { ends, promises, entries } = await runRounds(options);
console.log(
  `sim: ${values.rounds} lives (${JSON.stringify(ends)}), ${entries} entries, ` +
    `${promises} promises kept (seed ${values.seed})`,
);
