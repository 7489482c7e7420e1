/**
 * A stand-in for the kubelet runs the pods of the rendered chart, and seeded events happen to them
 * under writes, reads and watches. After each event the voters must become the list without any
 * command. The history must be linearizable, and there must never be a second cluster.
 *
 *   npm run suite -- pods [--events 200] [--seed N] [--quick]
 *
 * `--quick` has one event of each kind, except for the hang, and no recovery by a person.
 * `--events 0` runs only the lost quorum and that recovery. Times are printed, and decide nothing.
 */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { Prng } from "../../../../src/common/base/index.ts";
import { runCommand, say, skip } from "../../../lib/cluster/command.ts";
import { Load } from "../../../lib/cluster/load.ts";
import { checkHistory } from "../../../lib/history/index.ts";
import { isWithin, runWithin } from "../../../lib/machine.ts";
import { needHelm } from "../helm.ts";
import { assertSound, hashAt, reach, settle } from "./checks.ts";
import { drawKind, EVENTS, type Kind, type Recovery, seconds, type World } from "./events.ts";
import { loseQuorum, recoverQuorum } from "./lost-quorum.ts";
import { PodNetwork } from "./network.ts";
import { Release } from "./release.ts";

/** The events before the scaling meet only one pod, because each start of a pod costs CPU time. */
const QUICK: readonly Kind[] = ["crash", "upgrade", "move", "scale", "wipe", "restart"];
/** In a run that gets so far, this event is the hang. */
const HANG_AT = 150;
/** The writes that must be acknowledged after each event. */
const WRITES_BETWEEN = 5;
const RECOVERY_GOAL_MS = 15_000;
const LINES_SHOWN = 15;

const { values: args } = parseArgs({
  options: {
    events: { type: "string", default: "200" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    quick: { type: "boolean", default: false },
  },
});
const seed = Number(args.seed);

function* kindsOf(world: World): Generator<Kind> {
  if (args.quick) yield* QUICK;
  else
    for (let n = 1; n <= Number(args.events); n++) yield n === HANG_AT ? "hang" : drawKind(world);
  while (world.release.pods.size !== 3) yield "scale";
}

async function runEvent(world: World, kind: Kind, number: number): Promise<void> {
  const { release, load, before } = world;
  release.journal.add("event", `${number}: ${kind}`);
  const { text, wiped = [] } = await EVENTS[kind](world);
  world.before = await settle(release);
  for (const [ordinal, id] of world.before.ids.slice(0, before.ids.length).entries()) {
    const isNew = id !== before.ids[ordinal];
    assert.ok(
      isNew === wiped.includes(ordinal),
      `pod ${ordinal} has ${isNew ? "a new" : "its old"} id`,
    );
  }
  const enough = load.acknowledgedAt.length + WRITES_BETWEEN;
  await reach(release, () =>
    assert.ok(load.acknowledgedAt.length >= enough, "writes have stopped"),
  );
  say(`${number}: ${text}`);
}

function report(recoveries: readonly Recovery[]): void {
  if (recoveries.length === 0) return;
  const sorted = (field: keyof Recovery): number[] =>
    recoveries.map((one) => one[field]).sort((a, b) => a - b);
  const spread = (all: readonly number[]): string =>
    `median ${seconds(all[all.length >> 1]!)}, at most ${seconds(all.at(-1)!)}`;
  const inTime = recoveries.filter(({ ms }) => ms <= RECOVERY_GOAL_MS).length;
  say(`from a lost volume to a voter: ${spread(sorted("ms"))}`);
  say(`    ${inTime} of ${recoveries.length} within ${seconds(RECOVERY_GOAL_MS)}`);
  say(`    at least ${sorted("writes")[0]} writes were acknowledged meanwhile`);
  say(`    the longest pause between them: ${spread(sorted("gapMs"))}`);
}

async function runAll(release: Release): Promise<string[]> {
  await release.upgrade(release.values);
  const before = await settle(release);
  const nodes = () => [...release.pods.values()];
  const load = new Load({ nodes, seed, perSecond: args.quick ? 15 : 30 });
  const world: World = { release, load, prng: new Prng(seed), recoveries: [], before, scalings: 0 };
  load.start();
  let number = 0;
  for (const kind of kindsOf(world)) await runEvent(world, kind, ++number);
  await load.stop();
  report(world.recoveries);
  const problems = [...checkHistory(load), ...load.late];
  const answered = load.operations.filter(({ answer }) => answer !== undefined).length;
  say(`${load.count} calls, ${answered} answered; ${problems.length} violations in their history`);
  if (problems.length > 0) return problems;
  const assertEqualHashes = async (): Promise<void> => {
    const hashes = await Promise.all(nodes().map((pod) => hashAt(pod, load.revision)));
    assert.ok(new Set(hashes).size === 1, `the hashes differ: ${hashes.join(", ")}`);
  };
  await reach(release, assertEqualHashes);
  await loseQuorum(release, world.before, load.revision);
  await reach(release, assertEqualHashes);
  if (!args.quick) await recoverQuorum(release);
  await reach(release, assertEqualHashes);
  assertSound(release);
  say(`the only cluster was ${[...release.journal.clusterIds].join()}`);
  return [];
}

async function main(): Promise<string[]> {
  const lags = new Prng(seed + 1);
  const values = { replicas: 1, image: { tag: "blue" } };
  const release = new Release(await PodNetwork.make(lags), values, lags);
  const { path } = release.journal;
  say(`seed ${seed}; the pods' output goes to ${path}, which stays after a failure`);
  const problems = await runAll(release).catch((error: Error) => [error.stack ?? error.message]);
  if (problems.length === 0) rmSync(path);
  else console.log(readFileSync(path, "utf8").split("\n").slice(-LINES_SHOWN).join("\n"));
  // The CPU time of a process counts for this one only if this one has waited for its end.
  await Promise.all([...release.pods.keys()].map((ordinal) => release.delete(ordinal, "killed")));
  return problems;
}

// helm is installed while there is still a network.
needHelm();
if (process.getuid?.() !== 0) skip("needs root");
if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));
await runCommand("pods", main);
