/** What must pass before a release, after `.ci/run`. See docs/internals/releases.md. */
import { execFileSync, spawnSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { isBuildInput } from "../last-build.ts";
import { digestOfRelease, RECORD_FILE, type Row, rowsOf } from "./record.ts";
import { chosen, overridingVariable, runEach } from "./runs.ts";
import { withSeeds } from "./seeds.ts";

/** The result of this run depends on the day, so an earlier pass does not count. */
const REPEATED = "newest-node";

/** These runs have no real clock, so they share the machine. The longest come first. */
const SIMULATED: readonly string[] = [
  "sim",
  "sim-backup",
  "explore",
  "sim --copies",
  "sim-member",
  "sim-members",
];

/** Real members and clients have timeouts, so each of these runs has the machine to itself. */
const REAL: readonly string[] = [
  "install-check",
  "release-check",
  "flags",
  "cli --quick",
  "integration --quick",
  "oracle --requests 20000",
  "files",
  "old",
  "faults",
  "crash",
  "power --cuts 200",
  "corruption --damages 40",
  "backup --any-speed",
  "recipes",
  "members-file",
  "rollout",
  "stages",
  "sim-deploy",
  "failover --quick",
  "cuts --any-speed",
  "links --programs quord --mbit 20",
  "releases",
  "runtimes",
  "move",
  "mixed --any-speed",
  "robustness --any-speed",
  "fuzz",
  "tls",
  "agent --quick",
  "dns",
  "proxy",
  "endpoints",
  "addresses",
  "bounds --kind quord --sample",
  "peers",
  "serving",
  "low-space",
  "ways-out",
  "replace --quick",
  "backup-store",
  "mirror",
  "apply",
  "stalls --kind quord --any-speed",
  "floods --kind quord --sample",
  "storms",
  "policies --quick",
  "client --quick",
  "directory --quick",
  "templates",
  "generated",
  "events --quick",
  "examples --quick",
  "sites",
];

export const GATE: readonly string[] = [REPEATED, ...SIMULATED, ...REAL];

/** Almost three times what the longest run takes on two cores. A run that lasts so long hangs. */
const DEADLINE_MS = 90 * 60_000;

/** A run with the seeds of these sources. The same sources always get the same ones. */
export function seeded(run: string, sources: string): string {
  return withSeeds(run, Number.parseInt(sources.slice(0, 4), 16));
}

/** Those of `runs` whose last result on these sources is not a pass. */
export function unpassed(runs: readonly string[], sources: string, rows: readonly Row[]): string[] {
  return runs.filter((run) => historyOf(run, sources, rows).at(-1)?.verdict !== "passed");
}

function historyOf(run: string, sources: string, rows: readonly Row[]): Row[] {
  const whole = seeded(run, sources);
  return rows.filter((row) => row.sources === sources && row.run === whole);
}

/**
 * Starts the runs that `args` choose, as in `chosen`, unless they have passed on these sources.
 * Resolves with whether all chosen runs have now passed.
 */
export async function runGate(args: readonly string[]): Promise<boolean> {
  const wanted = chosen(GATE, args);
  const sources = digestOfRelease(ROOT);
  const obstacle = findObstacle();
  if (obstacle !== undefined) {
    console.log(`FAILED: the gate cannot begin, because ${obstacle}`);
    return false;
  }
  const open = (runs: readonly string[]): string[] => unpassed(runs, sources, rowsOf(RECORD_FILE));
  const start = (runs: readonly string[], lanes: number): Promise<boolean> =>
    runEach(
      runs.filter((run) => wanted.includes(run)).map((run) => seeded(run, sources)),
      { lanes, deadlineMs: DEADLINE_MS, engineFlags: [] },
    );
  console.log(`gate: ${open(GATE).length} of ${GATE.length} runs have yet to pass`);
  // A new Node.js changes the sources, so all further results would be void.
  if (!(await start([REPEATED], 1))) return false;
  await start(open(SIMULATED), availableParallelism());
  await start(open(REAL), 1);
  // The verdict is about the sources as they are now, in case they were edited meanwhile.
  const [now, rows] = [digestOfRelease(ROOT), rowsOf(RECORD_FILE)];
  console.log(summaryOf(now, rows));
  return unpassed(wanted, now, rows).length === 0;
}

function findObstacle(): string | undefined {
  const variable = overridingVariable();
  if (variable !== undefined) return `${variable} names another program than this checkout's`;
  const programs = join(import.meta.dirname, "gate-programs.ts");
  if (spawnSync(process.execPath, [programs], { stdio: "inherit" }).status !== 0)
    return "it lacks a program or a right";
  // A tag publishes the commit, and `install-check` installs it.
  const status = ["status", "-z", "--untracked-files=all", "--no-renames"];
  const changed = execFileSync("git", status, { cwd: ROOT, encoding: "utf8" })
    .split("\0")
    .map((line) => line.slice(3))
    .find(isBuildInput);
  return changed && `${changed} is not committed`;
}

/** Shows each run's last result. A failure before a pass stays visible, as it may be a rare fault. */
export function summaryOf(sources: string, rows: readonly Row[]): string {
  const lines = GATE.map((run) => {
    const history = historyOf(run, sources, rows);
    const { verdict = "not run", seconds = 0 } = history.pop() ?? {};
    const failures = history.filter((row) => row.verdict === "FAILED").length;
    const remark = failures > 0 ? `  (earlier failures: ${failures})` : "";
    return `${`${seconds} s`.padStart(8)}: ${verdict.padEnd(8)} ${seeded(run, sources)}${remark}`;
  });
  const left = unpassed(GATE, sources, rows).length;
  const verdict = left === 0 ? "passed" : `NOT passed: ${left} of ${GATE.length} runs are left`;
  return [...lines, `gate of the sources ${sources.slice(0, 8)}: ${verdict}`].join("\n");
}
