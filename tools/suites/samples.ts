/** Fixed samples of the long checks. `.ci/run` runs them. */
import { availableParallelism } from "node:os";
import { ENGINE_FLAGS } from "../tests/engine-flags.ts";
import { runChosen } from "./runs.ts";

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
  "members-file",
  "endpoints",
  "install-check",
  "old-node",
  "pods --quick --seed 1",
  "sim --seeds 20",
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

/** Runs the samples that `args` choose, as in `runChosen`. Resolves with whether none failed. */
export function runSamples(args: readonly string[]): Promise<boolean> {
  const options = { lanes: LANES, deadlineMs: DEADLINE_MS, engineFlags: ENGINE_FLAGS };
  return runChosen(SAMPLES, args, options);
}
