/** Runs several long checks. A run is the name of a suite with its arguments, as one types it. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EXIT_SKIPPED, ROOT } from "../../test/lib/binaries.ts";
import { type Outcome, runWithin } from "./deadline.ts";
import { append, digestOfRelease, nameOf, RECORD_FILE, type Result, type Row } from "./record.ts";
import { unlistedSkipsIn } from "./skips.ts";
import { findSuite, SUITES } from "./table.ts";

export interface RunOptions {
  /** How many runs are under way at a time. */
  readonly lanes: number;
  /** A run that hangs fails after this time. */
  readonly deadlineMs: number;
  readonly engineFlags: readonly string[];
  /** Hears each result that is recorded. */
  readonly onResult?: (row: Row) => void;
}

const FAILURE_LINES = 8;

/** Ends a command's output with its CPU time, and that of the processes that it has waited for. */
const WITH_CPU_TIME = ["bash", "-c", 'TIMEFORMAT="%0U + %0S s of CPU time"; time "$@"', "-"];

/** The variable, if any, that makes the suites test another program than this checkout's. */
export function overridingVariable(): string | undefined {
  return ["QUORD_BIN", "QUORDCTL_BIN", "QUORDUTL_BIN", "QUORD_NODE"].find(
    (name) => process.env[name],
  );
}

/**
 * Those of `runs` that `args` name: without names all, and after `--except` all others. An unknown
 * name ends the process.
 */
export function chosen(runs: readonly string[], args: readonly string[]): string[] {
  const isExcept = args[0] === "--except";
  const names = args.slice(isExcept ? 1 : 0);
  const unknown = names.find((name) => !runs.map(nameOf).includes(name));
  if (unknown !== undefined) {
    console.log(`FAILED: there is no run of ${JSON.stringify(unknown)}`);
    process.exit(1);
  }
  return runs.filter((run) => names.length === 0 || names.includes(nameOf(run)) !== isExcept);
}

/**
 * Prints the output of each run in one piece, and records its result. Resolves with whether none
 * failed. A skip is a failure, unless `skips.ts` lists it.
 */
export async function runEach(runs: readonly string[], options: RunOptions): Promise<boolean> {
  // Without the cache, each run would strip the types of the same sources again.
  process.env["NODE_COMPILE_CACHE"] ??= join(tmpdir(), "node-compile-cache");
  // Each lane listens for the signals that end this process.
  process.setMaxListeners(process.getMaxListeners() + options.lanes);
  const sources = digestOfRelease(ROOT);
  const waiting = runs.values();
  const failed: string[] = [];
  const lane = async (): Promise<void> => {
    for (const run of waiting) {
      const { output, ...result } = await runOne(run, options);
      const report = `== ${run}: ${result.verdict} in ${result.seconds} s\n${output}`;
      process.stdout.write(report);
      record(result, sources, options);
      const lines = result.verdict === "FAILED" ? output.split("\n") : unlistedSkipsIn(report);
      if (lines.length > 0) failed.push([quoted(run), ...lines.slice(-FAILURE_LINES)].join("\n"));
    }
  };
  await Promise.all(Array.from({ length: options.lanes }, lane));
  // A truncated log keeps its end, so the failures are repeated there.
  for (const run of failed) console.log(`FAILED: npm run suite -- ${run}`);
  return failed.length === 0;
}

/** Quotes the arguments that a shell would misread, such as regular expressions. */
function quoted(run: string): string {
  return run.replace(/\S+/g, (word) => (/^[\w,.=-]+$/.test(word) ? word : `'${word}'`));
}

async function runOne(run: string, options: RunOptions): Promise<Result & { output: string }> {
  const [name = "", ...args] = run.split(" ");
  const startedAt = performance.now();
  const node = [process.execPath, ...options.engineFlags];
  const argv = [...WITH_CPU_TIME, ...node, findSuite(SUITES, name)!.file, ...args];
  const outcome = await runWithin(argv, options.deadlineMs);
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  return { run, verdict: verdictOf(outcome), seconds, output: outcome.output };
}

/** A suite that has left out one of its parts has not passed, whatever its status. */
export function verdictOf({ status, output }: Outcome): Result["verdict"] {
  if (status === 0) return unlistedSkipsIn(output).length === 0 ? "passed" : "skipped";
  return status === EXIT_SKIPPED ? "skipped" : "FAILED";
}

function record(result: Result, sources: string, { onResult }: RunOptions): void {
  if (overridingVariable() === undefined && digestOfRelease(ROOT) === sources) {
    const row: Row = { sources, at: new Date().toISOString(), ...result };
    append(RECORD_FILE, row);
    onResult?.(row);
  } else {
    console.log("This result is not recorded: the sources have changed, or another program ran.");
  }
}
