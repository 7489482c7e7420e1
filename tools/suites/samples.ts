/** Fixed samples of the long checks. `.ci/run` runs them. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { EXIT_SKIPPED, ROOT } from "../../test/lib/binaries.ts";
import { findSuite, SUITES } from "./table.ts";

/** Some of its command lines give a tool half a second to start, so it needs a quiet machine. */
const ALONE = "cli --server quord";

/** Names with arguments. The longest come first, so that no core is idle at the end. */
export const SAMPLES: readonly string[] = [
  ALONE,
  "oracle --seed 1 --requests 8000",
  "client --quick --seed 1",
  "release-check",
  "examples",
  "sim --seeds 100",
  "templates --quick",
  "flags",
  "endpoints",
  "tls",
  "install-check",
  "addresses",
  "files",
  "dns",
  "users",
  "proxy --quick",
  "agent --quick --server quord",
  "crash --rounds 12 --seed 1",
  "faults",
  "events --kills 2",
  "http --quick --seed 1",
  "floods --sample",
  "directory --quick",
  "chains",
  "guide",
  "traces",
  "h2spec",
  "stories",
];

/** Most samples wait for servers much of the time, so more of them run than there are cores. */
const LANES = availableParallelism() + 1;

/** Runs the samples of these names, or all. Resolves with whether none failed. */
export async function runSamples(names: readonly string[]): Promise<boolean> {
  const isWanted = (sample: string): boolean => names.includes(sample.split(" ")[0]!);
  const waiting = SAMPLES.filter((sample) => names.length === 0 || isWanted(sample));
  const failed = names.filter((name) => !waiting.some((one) => one.split(" ")[0] === name));
  if (waiting[0] === ALONE && !(await passes(waiting.shift()!))) failed.push(ALONE);
  const lane = async (): Promise<void> => {
    for (let sample = waiting.shift(); sample !== undefined; sample = waiting.shift()) {
      if (!(await passes(sample))) failed.push(sample);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  for (const sample of failed) console.log(`FAILED: npm run suite -- ${sample}`);
  return failed.length === 0;
}

/** Prints the sample's output in one piece. A sample that lacks its tools is skipped, and passes. */
async function passes(sample: string): Promise<boolean> {
  const [name = "", ...args] = sample.split(" ");
  const startedAt = performance.now();
  const child = spawn(process.execPath, [findSuite(SUITES, name)!.file, ...args], {
    cwd: ROOT,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => output.push(data));
  const [status] = await once(child, "close");
  const verdict = status === 0 ? "passed" : status === EXIT_SKIPPED ? "skipped" : "FAILED";
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  process.stdout.write(`== ${sample}: ${verdict} in ${seconds} s\n${Buffer.concat(output)}`);
  return verdict !== "FAILED";
}
