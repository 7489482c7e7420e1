/**
 * The ways in which a commit can go. Each course makes one commit, and ends with no open stage, and
 * with all machines at the version of the keys.
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Tree } from "../../lib/clients/trees.ts";
import { until } from "../../lib/until.ts";
import { type Machine, MOMENTS } from "./machine.ts";
import { REFUSED } from "./project.ts";
import type { Kill, Outcome, Run } from "./run.ts";
import { PREFIX } from "./store.ts";

type Course = readonly [name: string, play: (run: Run) => Promise<void>];

const ABORTED: Course = ["a trial is aborted", (run) => tryAndAbort(run)];
const DEPLOYED: Course = ["a commit is deployed", (run) => deploy(run, run.commit())];

/** The first abort has no keys to go back to, so the machine's own files and links must return. */
export const FIRST_COURSES: readonly Course[] = [ABORTED, DEPLOYED];

export const COURSES: readonly Course[] = [
  DEPLOYED,
  ["an agent is killed", (run) => deploy(run, run.commit(sizeOf(run)), agentKill(run))],
  [
    "an agent is killed while a trial is aborted",
    (run) => tryAndAbort(run, agentKill(run, run.machines[0])),
  ],
  ["check refuses a commit", refuseCommit],
  ["check refuses a put", refusePut],
  [
    "the command is killed",
    (run) =>
      killCommand(run, run.commit(), { of: "command", prefix: "", write: 1 + run.random.below(4) }),
  ],
  [
    "the command is killed between the parts of the stage",
    (run) => killBetweenParts(run, "rollout-values/"),
  ],
  ["the command is killed between the parts of the keys", (run) => killBetweenParts(run, PREFIX)],
];

function sizeOf({ random }: Run): { isLarge: boolean } {
  return { isLarge: random.oneIn(3) };
}

function anyMachine({ machines, random }: Run): Machine {
  return machines[random.below(machines.length)]!;
}

function agentKill(run: Run, machine: Machine = anyMachine(run)): Kill {
  return { of: "agent", machine, moment: MOMENTS[run.random.below(MOMENTS.length)]! };
}

function assertSuccess({ code }: Outcome): void {
  assert.equal(code, 0, "the command has failed");
}

/** A command may fail because of a kill. The same command must then succeed. */
async function deploy(run: Run, checkout: Tree, kill?: Kill): Promise<void> {
  const outcome = await run.deploy([], kill);
  assertSuccess(outcome.hasKilled && outcome.code !== 0 ? await run.deploy() : outcome);
  // The command does not wait for a machine that has disappeared.
  if (outcome.hasKilled) await run.awaitRollout();
  run.deployed = checkout;
  await run.assertAt();
}

/** The first machine gets the commit alone, and goes back. The kill comes on the way back. */
async function tryAndAbort(run: Run, kill?: Kill): Promise<void> {
  const [first, ...others] = run.machines;
  const checkout = run.commit(sizeOf(run));
  for (const machine of others) machine.allowed = [run.deployed];
  assertSuccess(await run.deploy([`--machines=${first!.role.name}`]));
  await run.assertAt((machine) => (machine === first ? checkout : run.deployed));
  const outcome = await run.command(["--abort"], kill);
  if (outcome.hasKilled) {
    if (outcome.code !== 0) await run.command(["--abort"]);
    await run.awaitRollout();
  } else {
    assertSuccess(outcome);
  }
  await run.assertAt();
  run.project.dropCommit();
}

async function refuseCommit(run: Run): Promise<void> {
  const keys = await run.store.contents();
  run.commit({ ...sizeOf(run), isRefused: true });
  const { code, stdout } = await run.deploy();
  assert.notEqual(code, 0, "a refused commit was deployed");
  assert.match(stdout, /"result":"undone".*"reason":"check/);
  assert.deepEqual(await run.store.contents(), keys);
  await run.assertAt();
  run.project.dropCommit();
}

/** A put has no stage, so it reaches the `check` of each machine. */
async function refusePut(run: Run): Promise<void> {
  const key = `${PREFIX}${run.random.oneIn(2) ? "put.conf" : "put/a.conf"}`;
  run.allow(run.deployed);
  for (const machine of run.machines) machine.refusals = 0;
  await run.pipeline.run("put", key, REFUSED);
  await until(() => run.machines.every(({ refusals }) => refusals > 0));
  await anyMachine(run).crash(run.store);
  await run.assertAt();
  await run.pipeline.run("del", key);
  await run.awaitRollout();
  await run.assertAt();
}

function killBetweenParts(run: Run, prefix: string): Promise<void> {
  const kill: Kill = { of: "command", prefix, write: 1 + run.random.below(2) };
  return killCommand(run, run.commit({ isLarge: true }), kill);
}

/**
 * After the kill, one machine starts, with its files or as a new machine. Then the user aborts,
 * continues, or repeats the command.
 */
async function killCommand(run: Run, checkout: Tree, kill: Kill): Promise<void> {
  const keys = await run.store.contents();
  const outcome = await run.deploy([], kill);
  if (!outcome.hasKilled) assertSuccess(outcome);
  await anyMachine(run).crash(run.store, { isNew: run.random.oneIn(2) });
  await run.pipeline.awaitReports(PREFIX, run.machines.length);
  const flag = [undefined, "--continue", "--abort"][run.random.below(3)];
  // These flags may be refused: the kill can come before a stage is open, or after its end.
  const isFinished = flag !== undefined && (await run.command([flag])).code === 0;
  if (isFinished) await run.awaitRollout();
  else assertSuccess(await run.deploy());
  if (isFinished && flag === "--abort" && isDeepStrictEqual(await run.store.contents(), keys))
    run.project.dropCommit();
  else run.deployed = checkout;
  await run.assertAt();
}
