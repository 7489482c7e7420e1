import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const MAIN = fileURLToPath(new URL("main.ts", import.meta.url));
const HOOK = fileURLToPath(new URL("../planted/plant-hook.ts", import.meta.url));

/** Seeds that one process runs before a new process takes over. */
const SEEDS_MAX = 50;

/** Runs a simulation in another process and passes its output on. Resolves to the exit code. */
export function simulate(
  args: readonly string[],
  onLine: (line: string) => void,
  plant?: string,
): Promise<number> {
  return runScript([MAIN, ...args], onLine, plant);
}

/** The same for any script, whose path is the first of `args`. */
export function runScript(
  args: readonly string[],
  onLine: (line: string) => void,
  plant?: string,
): Promise<number> {
  const hook = plant === undefined ? [] : ["--import", HOOK];
  const child = spawn(process.execPath, [...hook, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...(plant !== undefined && { QUORD_SIM_PLANT: plant }) },
  });
  createInterface({ input: child.stdout }).on("line", onLine);
  return new Promise((resolve) => child.on("close", (code) => resolve(code ?? 1)));
}

/** Runs a test file with a planted bug. Resolves to the first test that fails, or to "". */
export function failingTest(
  file: string,
  plant: string,
  onLine: (line: string) => void,
): Promise<string> {
  const child = spawn(process.execPath, ["--import", HOOK, "--test-reporter=tap", file], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, QUORD_SIM_PLANT: plant },
  });
  let failing = "";
  createInterface({ input: child.stdout }).on("line", (line) => {
    if (failing === "") failing = /^not ok \d+ - (.*)/.exec(line)?.[1] ?? "";
    onLine(line);
  });
  return new Promise((resolve) => child.on("close", () => resolve(failing)));
}

/** Runs seeds on several processes. Resolves to true if nothing was violated. */
export async function spread(options: {
  from: number;
  count: number;
  jobs: number;
  /** Arguments for each process. */
  shared: readonly string[];
}): Promise<boolean> {
  const { from, count, jobs, shared } = options;
  const begun = performance.now();
  const failed: string[] = [];
  let done = 0;
  let next = from;
  const work = async () => {
    while (next < from + count) {
      const first = next;
      const seeds = Math.min(SEEDS_MAX, from + count - first);
      next += seeds;
      const args = ["--jobs", "1", "--from", `${first}`, "--seeds", `${seeds}`, ...shared];
      let told = "";
      const code = await simulate(args, (line) => {
        const isSeed = line.startsWith("seed ");
        if (isSeed) done++;
        if (line.includes("VIOLATION") && told !== "") console.log(told);
        if (!isSeed) console.log(line);
        told = isSeed ? line : "";
        if (line.startsWith("violations in seeds ")) failed.push(line.slice(20));
      });
      if (code !== 0 && failed.length === 0) failed.push(`${first} to ${first + seeds - 1}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  const seconds = ((performance.now() - begun) / 1000).toFixed(0);
  const verdict = failed.length === 0 ? "nothing violated" : `violations: ${failed.join(", ")}`;
  console.log(`sim: ${done} seeds from ${from} in ${seconds} s, ${verdict}`);
  return failed.length === 0;
}
