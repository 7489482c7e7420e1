/** Fixed samples of the long checks. `.ci/run` runs them. */
import { availableParallelism } from "node:os";
import { ENGINE_FLAGS } from "../tests/engine-flags.ts";
import { chosen, runEach } from "./runs.ts";

/**
 * Names with arguments. No sample judges a real delay; such checks run in the gate or at night.
 * The longest come first, so that no core is idle at the end.
 */
export const SAMPLES: readonly string[] = [
  "oracle --seed 1 --requests 1000",
  "releases --quick --seed 1",
  "install-check",
  "runtimes --only deno",
  "cases --sample",
  "files --quick --seed 1",
  "space --seed 1 --mb 8 --only ^20.B.to.100",
  "sim --seeds 10",
  "explore grow shrink grow-snapshot grow-late slow-follower elections replica old-votes file-removal",
  "console --quick --server quord --only ^(safety|session|live|editor|import|keys|folder):",
  "site --quick",
  "tutorials",
  "stages --no-java --only ^(a.(good|file.that.(nginx|becomes))|Debian)",
  "checkouts --seeds 1 --commits 5",
  "deploy --quick",
  "cli --quick --server quord --scenario ^(keys|transactions|examples)$",
  "backup --quick --seed 1",
  "corruption --quick --seed 1",
  "robustness --quick",
  "links --quick",
  "crash --rounds 12 --seed 1",
  "managers --only pnpm",
  "integration --quick",
  "readme",
  "sim --churn --features= --seconds 10 --seeds 18",
  "sim --kinds refuse --seconds 20 --seeds 6",
  "sim --kinds suspend,wallJump --seconds 20 --seeds 4",
  "sim --copies --seeds 30",
  "sim-member --random --rounds 300 --seed 1",
  "sim-members --seeds 150",
  "sim-deploy --seeds 48 --real 0",
  "http --quick --seed 1",
  "history --quick",
  "chains",
  "restore",
  "default-route",
  "guide",
  "pages",
  "names",
  "applications --only guide",
  "rollout --no-java --only ^(a.change|one.check)",
  "traces",
  "h2spec",
  "stories",
];

/** Most samples wait for servers much of the time, so more of them run than there are cores. */
const LANES = Math.ceil(1.5 * availableParallelism());

/** A sample that hangs fails after this time. */
const DEADLINE_MS = 30 * 60_000;

/** Runs the samples that `args` choose, as in `chosen`. Resolves with whether none failed. */
export function runSamples(args: readonly string[]): Promise<boolean> {
  const options = { lanes: LANES, deadlineMs: DEADLINE_MS, engineFlags: ENGINE_FLAGS };
  return runEach(chosen(SAMPLES, args), options);
}
