/** Fixed samples of the long checks. `.ci/run` runs them. */
import { availableParallelism } from "node:os";
import { EXIT_SKIPPED } from "../../test/lib/binaries.ts";
import { runWithin } from "./deadline.ts";
import { findSuite, SUITES } from "./table.ts";

/** Names with arguments. The longest come first, so that no core is idle at the end. */
export const SAMPLES: readonly string[] = [
  "cli --server quord",
  "oracle --seed 1 --requests 8000",
  "client --quick --seed 1",
  "release-check",
  "examples",
  "sim --seeds 100",
  "templates --quick",
  "flags",
  "endpoints",
  "tls",
  // This sample uses all cores, and some cases of "cli" depend on timing, so it starts later.
  "console",
  "install-check",
  "addresses",
  "files",
  "times --quick --seed 1",
  "dns",
  "default-route",
  "users",
  "proxy --quick",
  "agent --quick --server quord",
  "crash --rounds 12 --seed 1",
  "backup --quick --seed 1",
  "faults",
  "failover --quick --only quord --faults disk --seed 1",
  "events --kills 2",
  "http --quick --seed 1",
  "generated",
  "floods --sample",
  "directory --quick",
  "replace --quick",
  "restore",
  "backup-store --quick",
  "history --quick",
  "rollback --quick",
  "chains",
  "readme",
  "guide",
  "traces",
  "h2spec",
  "stories",
];

/** Most samples wait for servers much of the time, so more of them run than there are cores. */
const LANES = availableParallelism() + 1;

/** A sample that hangs fails after this time. On two slow cores the longest takes 15 minutes. */
const DEADLINE_MS = 40 * 60_000;

const FAILURE_LINES = 8;

/** Runs the samples of these names, or all. Resolves with whether none failed. */
export async function runSamples(names: readonly string[]): Promise<boolean> {
  const isWanted = (sample: string): boolean => names.includes(sample.split(" ")[0]!);
  const waiting = SAMPLES.filter((sample) => names.length === 0 || isWanted(sample));
  const failed = names.filter((name) => !waiting.some((one) => one.split(" ")[0] === name));
  // Each lane listens for the signals that end this process.
  process.setMaxListeners(process.getMaxListeners() + LANES);
  const lane = async (): Promise<void> => {
    for (let sample = waiting.shift(); sample !== undefined; sample = waiting.shift()) {
      const lastLines = await failureOf(sample);
      if (lastLines !== undefined) failed.push(`${sample}\n${lastLines}`);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  // A truncated log keeps its end, so the failures are repeated there.
  for (const sample of failed) console.log(`FAILED: npm run suite -- ${sample}`);
  return failed.length === 0;
}

/**
 * Prints the sample's output in one piece, and resolves with its last lines if it failed. A sample
 * that lacks its tools is skipped, and passes.
 */
async function failureOf(sample: string): Promise<string | undefined> {
  const [name = "", ...args] = sample.split(" ");
  const startedAt = performance.now();
  const argv = [process.execPath, findSuite(SUITES, name)!.file, ...args];
  const { status, output } = await runWithin(argv, DEADLINE_MS);
  const verdict = status === 0 ? "passed" : status === EXIT_SKIPPED ? "skipped" : "FAILED";
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  process.stdout.write(`== ${sample}: ${verdict} in ${seconds} s\n${output}`);
  if (verdict !== "FAILED") return undefined;
  return output.trimEnd().split("\n").slice(-FAILURE_LINES).join("\n");
}
