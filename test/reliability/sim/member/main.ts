/**
 * Members on disks that fail: `faults.test.ts` and `power.test.ts` with a fault at every file call,
 * and then `rounds.test.ts` with as many rounds as you like, and an interrupted install of a
 * snapshot for every fourth round. `--random` leaves the first part out.
 *
 *   npm run suite -- sim-member [--rounds 10000] [--seed N] [--random]
 */
import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { runInstalls } from "./installs.ts";
import { runRounds } from "./rounds.ts";
import { ALL_CALLS } from "./sample.ts";

const { values } = parseArgs({
  options: {
    random: { type: "boolean", default: false },
    rounds: { type: "string", default: "10000" },
    seed: { type: "string", default: `${Date.now() % 1_000_000_000}` },
  },
});
if (!values.random) {
  const files = ["faults.test.ts", "power.test.ts"];
  execFileSync(process.execPath, [...process.execArgv, "--test", ...files], {
    cwd: import.meta.dirname,
    env: { ...process.env, [ALL_CALLS]: "1" },
    stdio: "inherit",
  });
}
const options = { rounds: Number(values.rounds), seed: Number(values.seed) };
const { ends, promises, entries, refusals } = await runRounds(options);
const installs = Math.ceil(options.rounds / 4);
await runInstalls({ count: installs, seed: options.seed });
console.log(
  `sim: ${values.rounds} lives (${JSON.stringify(ends)}), ${entries} entries, ` +
    `${promises} promises kept, ${refusals} damaged disks refused, ${installs} installs ` +
    `(seed ${values.seed})`,
);
