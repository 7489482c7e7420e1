/** Finds out whether tests notice a mutant. */
import { join } from "node:path";
import { type Outcome, runWithin } from "../suites/deadline.ts";
import { ENGINE_FLAGS } from "../tests/engine-flags.ts";
import type { Mutant } from "./mutants.ts";

const BASELINE_MS_MAX = 600_000;
/** Tests hang if they take this many times as long as without the mutant, and `HANG_MS` more. */
const HANG_FACTOR = 4;
const HANG_MS = 20_000;

/** How long each group of files takes without a mutant. */
const baselineMs = new Map<string, number>();

/**
 * Runs the groups of test files in their order, and says how the first of them has failed. Resolves
 * to undefined if all pass. Throws if a group also fails without the mutant.
 */
export async function firstFailure(
  mutant: Mutant,
  groups: readonly (readonly string[])[],
): Promise<string | undefined> {
  for (const files of groups) {
    const deadlineMs = HANG_FACTOR * (await baseline(files)) + HANG_MS;
    const { status, output } = await trial(mutant, files, deadlineMs);
    if (!output.includes("trial: begun")) throw new Error(`The mutant is invalid:\n${output}`);
    if (status === 0) continue;
    return (
      /^trial: failed (.*)/m.exec(output)?.[1] ?? `a crash or hang in the group of ${files[0]}`
    );
  }
  return undefined;
}

async function baseline(files: readonly string[]): Promise<number> {
  const key = files.join();
  if (!baselineMs.has(key)) {
    const begun = performance.now();
    const { status, output } = await trial(null, files, BASELINE_MS_MAX);
    if (status !== 0) throw new Error(`Tests fail without a mutant:\n${output}`);
    baselineMs.set(key, performance.now() - begun);
  }
  return baselineMs.get(key)!;
}

function trial(
  mutant: Mutant | null,
  files: readonly string[],
  deadlineMs: number,
): Promise<Outcome> {
  const reporter = `--test-reporter=${join(import.meta.dirname, "reporter.ts")}`;
  const node = [process.execPath, ...ENGINE_FLAGS, reporter, join(import.meta.dirname, "trial.ts")];
  return runWithin([...node, JSON.stringify(mutant), ...files], deadlineMs);
}
