/** Shows that etcd, without quord's own checker, finds files that it cannot write to. */
import { dropDir, freshDir } from "../../../lib/processes.ts";
import { buildOf } from "../../releases/releases.ts";
import { FLAWED } from "../mended.ts";
import { playHistory } from "./history.ts";
import { MIXED } from "./workload.ts";

/** Two bugs of `sim/planted/file-plants.ts`, and the release that had both. */
const BUGS = ["inexact-parent-key", "only-child-forgotten", FLAWED];
const SEEDS_MAX = 5;
/** Other failures, such as a timeout or a verdict of quordutl, do not count. */
const FINDING = /^etcd 3\.\d: (panic: |\S+bbolt check )/;

/** Resolves to whether all were found. Rejects if a history fails without a bug, too. */
export async function findPlants(names: readonly string[]): Promise<boolean> {
  const bugs = names.length > 0 ? names : BUGS;
  const left = new Set(bugs);
  for (let seed = 1; seed <= SEEDS_MAX && left.size > 0; seed++) {
    for (const bug of left) {
      const failure = await failureWith(bug, seed);
      const verdict = FINDING.test(failure) ? "found" : "not found";
      if (verdict === "found") left.delete(bug);
      console.log(`${bug}: ${verdict} with seed ${seed}\n    ${failure.split("\n")[0]}`);
    }
    await play(seed);
  }
  console.log(`planted: ${bugs.length - left.size} of ${bugs.length} found`);
  return left.size === 0;
}

async function failureWith(bug: string, seed: number): Promise<string> {
  const variable = bug === FLAWED ? "QUORD_BIN" : "QUORD_SIM_PLANT";
  process.env[variable] = bug === FLAWED ? buildOf(FLAWED).quord : bug;
  try {
    await play(seed);
    return "no failure";
  } catch (error) {
    return (error as Error).message;
  } finally {
    delete process.env[variable];
  }
}

function play(seed: number): Promise<void> {
  const dir = freshDir();
  const options = { profile: MIXED, seed, rounds: 1, report: (): void => {} };
  return playHistory(dir, options).finally(() => dropDir(dir));
}
