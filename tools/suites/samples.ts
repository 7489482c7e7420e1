/** Fixed samples of the long checks. `.ci/run` runs them. */
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { EXIT_SKIPPED } from "../../test/lib/binaries.ts";
import { ENGINE_FLAGS } from "../tests/engine-flags.ts";
import { runWithin } from "./deadline.ts";
import { findSuite, SUITES } from "./table.ts";

/** Names with arguments. The longest come first, so that no core is idle at the end. */
export const SAMPLES: readonly string[] = [
  "cli --quick --server quord --scenario ^(?!.*cluster)",
  "cli --quick --server quord --scenario cluster",
  "console --quick",
  "release-check",
  "examples --quick",
  "oracle --seed 1 --requests 2000",
  "client --quick --seed 1",
  "releases --quick --seed 1",
  "releases --quick --part capacity --release 645cba7c",
  "endpoints",
  "install-check",
  "old-node",
  "pods --quick --seed 1",
  "sim --seeds 10",
  "sim --copies --seeds 30",
  "sim-member --rounds 10 --seed 1",
  "flags --quick",
  "faults --rounds 1 --seed 1",
  "tls",
  "files",
  "and-back",
  "addresses",
  "backup-store --quick",
  "times --quick --seed 1",
  "users --quick",
  "apply",
  "backup --quick --seed 1",
  "corruption --quick --seed 1",
  "crash --rounds 12 --seed 1",
  "floods --sample",
  "bounds --sample --kind quord",
  "templates --quick",
  "http --quick --seed 1",
  "history --quick",
  "generated",
  "restore",
  "default-route",
  "chains",
  "readme",
  "guide",
  "traces",
  "h2spec",
  "stories",
  "sim-members --seeds 150",
  // These samples have time limits of a few seconds, so they run after the costly ones.
  "agent --quick --server quord",
  "deploy --quick",
  "proxy --quick",
  "events --kills 2",
  "failover --quick --only quord --faults disk --seed 1",
  "directory --quick",
  "dns",
  "replace --quick",
  "rollback --quick",
  "policies --quick",
];

/**
 * Most samples wait for servers much of the time, so more of them run than there are cores. With
 * twice as many, members wait so long for a core that they lose their leaders and leases.
 */
const LANES = Math.ceil(1.5 * availableParallelism());

/** A sample that hangs fails after this time. On two slow cores the longest takes under 10 minutes. */
const DEADLINE_MS = 30 * 60_000;

const FAILURE_LINES = 8;

/** Ends a command's output with its CPU time, and that of the processes that it has waited for. */
const WITH_CPU_TIME = ["bash", "-c", 'TIMEFORMAT="%0U + %0S s of CPU time"; time "$@"', "-"];

const NODE = [process.execPath, ...ENGINE_FLAGS];

/**
 * Runs the samples that `args` name. Without names it runs all, and after `--except` all others.
 * Resolves with whether none failed.
 */
export async function runSamples(args: readonly string[]): Promise<boolean> {
  const isExcept = args[0] === "--except";
  const names = args.slice(isExcept ? 1 : 0);
  const nameOf = (sample: string): string => sample.split(" ")[0]!;
  const isWanted = (sample: string): boolean =>
    names.length === 0 || names.includes(nameOf(sample)) !== isExcept;
  // Without the cache, each sample would strip the types of the same sources again.
  process.env["NODE_COMPILE_CACHE"] ??= join(tmpdir(), "node-compile-cache");
  // Each lane listens for the signals that end this process.
  process.setMaxListeners(process.getMaxListeners() + LANES);
  const failed = [
    ...names.filter((name) => !SAMPLES.map(nameOf).includes(name)),
    ...(await failuresOf(SAMPLES.filter(isWanted))),
  ];
  // A truncated log keeps its end, so the failures are repeated there.
  for (const sample of failed) console.log(`FAILED: npm run suite -- ${sample}`);
  return failed.length === 0;
}

/** Runs samples, `LANES` at a time. Resolves with each one that failed, and its last lines. */
async function failuresOf(samples: readonly string[]): Promise<string[]> {
  const waiting = samples.values();
  const failed: string[] = [];
  const lane = async (): Promise<void> => {
    for (const sample of waiting) {
      const lastLines = await failureOf(sample);
      if (lastLines !== undefined) failed.push(`${sample}\n${lastLines}`);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return failed;
}

/**
 * Prints the sample's output in one piece, and resolves with its last lines if it failed. A sample
 * that lacks its tools is skipped. That is no failure here, but `skips.ts` makes it one in CI.
 */
async function failureOf(sample: string): Promise<string | undefined> {
  const [name = "", ...args] = sample.split(" ");
  const startedAt = performance.now();
  const argv = [...WITH_CPU_TIME, ...NODE, findSuite(SUITES, name)!.file, ...args];
  const { status, output } = await runWithin(argv, DEADLINE_MS);
  const verdict = status === 0 ? "passed" : status === EXIT_SKIPPED ? "skipped" : "FAILED";
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  process.stdout.write(`== ${sample}: ${verdict} in ${seconds} s\n${output}`);
  if (verdict !== "FAILED") return undefined;
  return output.trimEnd().split("\n").slice(-FAILURE_LINES).join("\n");
}
