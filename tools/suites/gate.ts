/**
 * What must pass before a release, after `.ci/run`. See docs/internals/releases.md.
 *
 * `node tools/suites/gate.ts` runs nothing, and fails unless the gate's record has a pass of each
 * run on the present sources. The release's workflow begins with that. It needs no `npm ci`.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";
import { isBuildInput } from "../last-build.ts";
import { GATE_RECORD, type GateRecord, readRecord, recordResult } from "./gate-record.ts";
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
  "checkouts",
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

/** Those of `runs` that have no pass in the record. */
export function unpassed(runs: readonly string[], { sources, passes }: GateRecord): string[] {
  return runs.filter((run) => !Object.hasOwn(passes, seeded(run, sources)));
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
  const open = (runs: readonly string[]): string[] => unpassed(runs, readRecord(ROOT, sources));
  const start = (runs: readonly string[], lanes: number): Promise<boolean> =>
    runEach(
      runs.filter((run) => wanted.includes(run)).map((run) => seeded(run, sources)),
      {
        lanes,
        deadlineMs: DEADLINE_MS,
        engineFlags: [],
        onResult: (row) => recordResult(ROOT, row),
      },
    );
  console.log(`gate: ${open(GATE).length} of ${GATE.length} runs have yet to pass`);
  // A new Node.js changes the sources, so all further results would be void.
  if (!(await start([REPEATED], 1))) return false;
  await start(open(SIMULATED), availableParallelism());
  await start(open(REAL), 1);
  // The verdict is about the sources as they are now, in case they were edited meanwhile.
  return unpassed(wanted, report()).length === 0;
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

/**
 * Shows which runs have passed. `rows` are the results on this machine: a failure before a pass
 * stays visible, as it may be a rare fault.
 */
export function summaryOf(record: GateRecord, rows: readonly Row[]): string {
  const { sources, passes } = record;
  const lines = GATE.map((name) => {
    const run = seeded(name, sources);
    const history = rows.filter((row) => row.sources === sources && row.run === run);
    const failures = history.filter((row) => row.verdict === "FAILED").length;
    const result = passes[run] ? `passed in ${passes[run].seconds} s` : "no pass";
    return `${result.padEnd(17)} ${run}${failures > 0 ? `  (failures here: ${failures})` : ""}`;
  });
  const left = unpassed(GATE, record).length;
  const verdict = left === 0 ? "passed" : `NOT passed: ${left} of ${GATE.length} runs are left`;
  return [...lines, `gate of the sources ${sources.slice(0, 8)}: ${verdict}`].join("\n");
}

/** Prints the summary for the sources as they are now, and returns their record. */
function report(): GateRecord {
  const record = readRecord(ROOT, digestOfRelease(ROOT));
  console.log(summaryOf(record, rowsOf(RECORD_FILE)));
  return record;
}

if (import.meta.main && unpassed(GATE, report()).length > 0) {
  console.log(`Before a release, run \`npm run suite -- gate\`, and commit ${GATE_RECORD}.`);
  process.exitCode = 1;
}
