/** The simulations that count, and how their coverage is taken. */
import { spawnSync } from "node:child_process";
import { renameSync, rmSync } from "node:fs";
import { ENGINE_FLAGS } from "../../../tools/tests/engine-flags.ts";
import { testsImporting } from "../../../tools/tests/select.ts";
import type { Source } from "../../../tools/tidy/sources.ts";
import { ROOT } from "../../lib/binaries.ts";

/** `each-fault.ts` names a report by its kind of fault, or by `NO_FAULT`, and this suffix. */
export const FAULT_SUFFIX = ".fault";
export const NO_FAULT = "none";

const SIM = "test/reliability/sim";
export const TEST_RUNNER = "tools/tests/main.ts";

/** The arguments of Node.js for each run. `scale` multiplies the numbers of seeds. */
export function allRuns(sources: readonly Source[], scale: number): Record<string, string[]> {
  const seeds = (count: number): string => `--seeds=${count * scale}`;
  return {
    sim: [`${SIM}/cluster/main.ts`, "--jobs=1", seeds(20)],
    faults: ["test/reliability/unreached/each-fault.ts", `${scale}`],
    copies: [`${SIM}/cluster/main.ts`, "--jobs=1", "--copies", seeds(10)],
    "sim-member": [TEST_RUNNER, `${SIM}/member`],
    "sim-members": [`${SIM}/members-file/main.ts`, seeds(20)],
    explore: ["test/reliability/explore/main.ts", "grow-snapshot", "replica"],
    scripted: [TEST_RUNNER, ...testsImporting([`${SIM}/scripted/cluster.ts`], sources)],
  };
}

/** Leaves a report of each process in `folder`. A run that fails throws, and leaves none. */
export function record(args: readonly string[], folder: string): void {
  const unfinished = `${folder}.unfinished`;
  rmSync(unfinished, { recursive: true, force: true });
  const { status, stdout, stderr } = spawnSync(process.execPath, [...ENGINE_FLAGS, ...args], {
    cwd: ROOT,
    // Functions that come from a code cache have no counters for their blocks.
    env: { ...process.env, NODE_V8_COVERAGE: unfinished, NODE_DISABLE_COMPILE_CACHE: "1" },
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  if (status !== 0) throw new Error(`${args[0]} has failed:\n${stdout}${stderr}`);
  renameSync(unfinished, folder);
}
