/** What happens to the pods. No event gives the cluster a command. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "../../../../src/common/base/index.ts";
import type { Load } from "../../../lib/cluster/load.ts";
import { longestPauseMs } from "../../../lib/cluster/writes.ts";
import { dropDir } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";
import type { Ending } from "../stand-in/pod.ts";
import { membersAt, reach, rollOut, type Settled, settle } from "./checks.ts";
import { ordinals, type Release, WAIT_MS_MAX } from "./release.ts";

/** The numbers of replicas, through which the events go round. */
const SIZES = [1, 3, 5, 3];
const ENDINGS: readonly Ending[] = ["stopped", "killed", "vanished"];
/** After a restart of all pods, they come back within this time of each other. */
const STAGGER_MS_MAX = 1_000;

/** The time from the deletion of a pod and its volume until the pod is a voter again. */
export interface Recovery {
  readonly ms: number;
  /** The writes that were acknowledged while the old pod was gone and the new one no voter. */
  readonly writes: number;
  /** The longest time without an acknowledged write. */
  readonly gapMs: number;
}

export interface World {
  readonly release: Release;
  readonly load: Load;
  /** Only the events draw from it, so a seed always gives the same events. */
  readonly prng: Prng;
  readonly recoveries: Recovery[];
  /** The cluster before the event. */
  before: Settled;
  /** How often the number of replicas has changed. */
  scalings: number;
}

interface Outcome {
  readonly text: string;
  /** The pods that have lost their volumes. They must get new ids, and all others keep theirs. */
  readonly wiped?: readonly number[];
}

export const EVENTS = { scale, wipe, restart, move, upgrade, crash, hang } as const;
export type Kind = keyof typeof EVENTS;

/** A hang lasts as long as the chart's liveness probe and grace period, so it is not drawn. */
const DRAWN: readonly Kind[] = [
  ...(["wipe", "wipe", "wipe", "scale", "scale", "scale"] as const),
  ...(["restart", "restart", "move", "move", "upgrade", "crash"] as const),
];

/** The only volume of a cluster is never wiped, because that looks like a first start. */
export function drawKind({ prng, release }: World): Kind {
  const kind = oneOf(DRAWN, prng);
  return kind === "wipe" && release.pods.size === 1 ? "scale" : kind;
}

async function scale(world: World): Promise<Outcome> {
  const { release } = world;
  const from = release.pods.size;
  const replicas = SIZES[++world.scalings % SIZES.length]!;
  // The chart demands two upgrades if the pods that stay are no quorum.
  if (2 * replicas <= from) {
    await release.upgrade(`members=${replicas}`);
    await settle(release);
  }
  await release.upgrade(`replicas=${replicas},members=0`);
  return { text: `replicas go from ${from} to ${replicas}` };
}

/** One pod loses its volume, or sometimes two of five. */
async function wipe(world: World): Promise<Outcome> {
  const { release, load, prng, before } = world;
  const wiped = victims(world, prng.oneIn(3) && release.pods.size === 5 ? 2 : 1);
  const ending = oneOf(ENDINGS, prng);
  const lostAt = performance.now();
  await Promise.all(wiped.map((ordinal) => release.takeDown(ordinal, ending)));
  const goneAt = performance.now();
  const [survivor] = release.pods.values();
  for (const ordinal of wiped) dropDir(release.detachVolume(ordinal));
  await Promise.all(wiped.map((ordinal) => release.bringUp(ordinal)));
  await reach(release, async () => {
    const voters = (await membersAt(release, survivor!)).filter(({ isLearner }) => !isLearner);
    const fresh = voters.filter(({ id }) => !before.ids.includes(id));
    assert.equal(fresh.length, wiped.length, "a pod with a new volume has not become a voter");
  });
  const endedAt = performance.now();
  const moments = [lostAt, ...load.acknowledgedAt.filter((at) => at > lostAt), endedAt];
  const gapMs = longestPauseMs(moments);
  const writes = load.acknowledgedAt.filter((at) => at > goneAt).length;
  assert.ok(writes > 0, "no write was acknowledged while a member was being replaced");
  world.recoveries.push({ ms: endedAt - lostAt, writes, gapMs });
  const result = `a voter after ${seconds(endedAt - lostAt)}, ${writes} writes meanwhile`;
  return { text: `volume lost: ${namesOf(wiped, world)} ${ending}; ${result}`, wiped };
}

/** All pods end at once, and come back at new addresses. Sometimes one has lost its volume. */
async function restart(world: World): Promise<Outcome> {
  const { release, prng } = world;
  const all = ordinals(release.pods.size);
  const ending = oneOf(ENDINGS, prng);
  const wiped = prng.oneIn(3) && all.length > 1 ? victims(world, 1) : [];
  const delaysMs = all.map(() => prng.below(STAGGER_MS_MAX));
  await Promise.all(all.map((ordinal) => release.takeDown(ordinal, ending)));
  for (const ordinal of wiped) dropDir(release.detachVolume(ordinal));
  await Promise.all(all.map((one) => sleep(delaysMs[one]).then(() => release.bringUp(one))));
  const loss = wiped.length > 0 ? `, ${namesOf(wiped, world)} without its volume` : "";
  return { text: `all pods restart: ${ending}${loss}`, wiped };
}

/** Two pods swap their addresses, so that each stale name leads to the wrong member. */
async function move(world: World): Promise<Outcome> {
  const { release, prng } = world;
  const moved = victims(world, Math.min(2, release.pods.size));
  const ending = oneOf(ENDINGS, prng);
  const addresses = moved.map((ordinal) => release.pod(ordinal).address);
  await Promise.all(moved.map((ordinal) => release.takeDown(ordinal, ending)));
  await Promise.all(moved.map((ordinal, i) => release.bringUp(ordinal, addresses[1 - i])));
  return { text: `addresses change: ${namesOf(moved, world)} ${ending}` };
}

/** Both tags stand for the checkout's build. */
async function upgrade({ release }: World): Promise<Outcome> {
  const tag = release.pod(0).spec.containers[0].image.endsWith(":blue") ? "green" : "blue";
  await rollOut(release, () => release.upgrade(`image.tag=${tag}`));
  return { text: `a rolling upgrade of ${release.pods.size} pods` };
}

async function crash(world: World): Promise<Outcome> {
  return { text: `a container is killed: ${await awaitRestart(world, "SIGKILL")}` };
}

async function hang(world: World): Promise<Outcome> {
  return {
    text: `a container hangs until it is restarted: ${await awaitRestart(world, "SIGSTOP")}`,
  };
}

async function awaitRestart(world: World, signal: NodeJS.Signals): Promise<string> {
  const chosen = victims(world, 1);
  const pod = world.release.pod(chosen[0]!);
  await pod.signal(signal);
  await until(() => pod.exits.pop(), WAIT_MS_MAX);
  return namesOf(chosen, world);
}

/** Draws distinct pods. They are counted from the leader, so a seed decides whether it is hit. */
function victims({ prng, before }: World, count: number): number[] {
  const left = ordinals(before.ids.length).map((i) => (before.leader + i) % before.ids.length);
  return ordinals(count).flatMap(() => left.splice(prng.below(left.length), 1));
}

function namesOf(chosen: readonly number[], { before }: World): string {
  return chosen.map((one) => `pod ${one}${one === before.leader ? " (leader)" : ""}`).join(" and ");
}

function oneOf<T>(all: readonly T[], prng: Prng): T {
  return all[prng.below(all.length)]!;
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
