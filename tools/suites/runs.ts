/** Runs several long checks. A run is the name of a suite with its arguments, as one types it. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EXIT_SKIPPED } from "../../test/lib/binaries.ts";
import { runWithin } from "./deadline.ts";
import { findSuite, SUITES } from "./table.ts";

export interface RunOptions {
  /** How many runs are under way at a time. */
  readonly lanes: number;
  /** A run that hangs fails after this time. */
  readonly deadlineMs: number;
  readonly engineFlags: readonly string[];
}

const FAILURE_LINES = 8;

/** Ends a command's output with its CPU time, and that of the processes that it has waited for. */
const WITH_CPU_TIME = ["bash", "-c", 'TIMEFORMAT="%0U + %0S s of CPU time"; time "$@"', "-"];

/**
 * Starts those of `runs` that `args` name. Without names it starts all, and after `--except` all
 * others. Resolves with whether none failed.
 */
export async function runChosen(
  runs: readonly string[],
  args: readonly string[],
  options: RunOptions,
): Promise<boolean> {
  const isExcept = args[0] === "--except";
  const names = args.slice(isExcept ? 1 : 0);
  const nameOf = (run: string): string => run.split(" ")[0]!;
  const isWanted = (run: string): boolean =>
    names.length === 0 || names.includes(nameOf(run)) !== isExcept;
  // Without the cache, each run would strip the types of the same sources again.
  process.env["NODE_COMPILE_CACHE"] ??= join(tmpdir(), "node-compile-cache");
  // Each lane listens for the signals that end this process.
  process.setMaxListeners(process.getMaxListeners() + options.lanes);
  const failed = [
    ...names.filter((name) => !runs.map(nameOf).includes(name)),
    ...(await failuresOf(runs.filter(isWanted), options)),
  ];
  // A truncated log keeps its end, so the failures are repeated there.
  for (const run of failed) console.log(`FAILED: npm run suite -- ${run}`);
  return failed.length === 0;
}

/** Resolves with each run that failed, and its last lines. */
async function failuresOf(runs: readonly string[], options: RunOptions): Promise<string[]> {
  const waiting = runs.values();
  const failed: string[] = [];
  const lane = async (): Promise<void> => {
    for (const run of waiting) {
      const lastLines = await failureOf(run, options);
      if (lastLines !== undefined) failed.push(`${quoted(run)}\n${lastLines}`);
    }
  };
  await Promise.all(Array.from({ length: options.lanes }, lane));
  return failed;
}

/** Quotes the arguments that a shell would misread, such as regular expressions. */
function quoted(run: string): string {
  return run.replace(/\S+/g, (word) => (/^[\w,.=-]+$/.test(word) ? word : `'${word}'`));
}

/**
 * Prints the run's output in one piece, and resolves with its last lines if it failed. A run
 * that lacks its tools is skipped. That is no failure here, but `skips.ts` makes it one in CI.
 */
async function failureOf(run: string, options: RunOptions): Promise<string | undefined> {
  const [name = "", ...args] = run.split(" ");
  const startedAt = performance.now();
  const node = [process.execPath, ...options.engineFlags];
  const argv = [...WITH_CPU_TIME, ...node, findSuite(SUITES, name)!.file, ...args];
  const { status, output } = await runWithin(argv, options.deadlineMs);
  const verdict = status === 0 ? "passed" : status === EXIT_SKIPPED ? "skipped" : "FAILED";
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  process.stdout.write(`== ${run}: ${verdict} in ${seconds} s\n${output}`);
  if (verdict !== "FAILED") return undefined;
  return output.trimEnd().split("\n").slice(-FAILURE_LINES).join("\n");
}
