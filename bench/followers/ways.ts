/**
 * Machines follow the file at a voter, at a replica, or at a grpc-proxy. Each way gets a new
 * cluster. After some changes their server is killed, and they all move to a second one.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Kind } from "../../test/lib/binaries.ts";
import { say } from "../../test/lib/cluster/command.ts";
import { metric } from "../../test/lib/cluster/metrics.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { median } from "../../test/lib/figures.ts";
import type { Measure } from "../figures/compare.ts";
import type { Round, Values } from "../figures/results.ts";
import type { Pod } from "../lib/pods.ts";
import { eventLoopSecondsOf, growthOf } from "../lib/usage.ts";
import { sharedNowMs } from "./clock.ts";
import { Machines, machinesAt } from "./machines.ts";
import { KEY, type Server, Store } from "./store.ts";

const WARM_UP_CHANGES = 3;
const CHANGES = 10;
/** A copy opens at most one stream in half a second. That pause must not count as a delay. */
const SETTLE_MS = 500;

type Way = "voter" | "replica" | "proxy";

interface Scene {
  readonly kind: Kind;
  readonly store: Store;
  readonly machines: Machines;
}

export const followers: Measure = async (kind, scale) => {
  // The learners of etcd serve no watches.
  const ways: Way[] = kind === "quord" ? ["voter", "replica", "proxy"] : ["voter", "proxy"];
  const round: Round = {};
  for (const way of ways) {
    say(`${kind}, at a ${way}`);
    Object.assign(round, await follow(kind, way, machinesAt(scale)));
  }
  return round;
};

async function follow(kind: Kind, way: Way, count: number): Promise<Round> {
  await using store = await Store.start(kind, way === "replica" ? 2 : 0);
  const [first, second] = (await serversOf(store, way)) as [Server, Server];
  const start = { count, urls: [first.url], tls: store.tls, key: KEY, reports: false };
  await using machines = await Machines.start(start);
  const scene: Scene = { kind, store, machines };
  const round: Round = {};
  round[`change-at-${way}`] = await changes(scene, first);
  await machines.redirect(second.url);
  round[`lost-${way}`] = await loss(scene, first, second);
  if (way === "proxy") round["lost-upstream"] = await loss(scene, await upstreamOf(store), second);
  return round;
}

async function serversOf(store: Store, way: Way): Promise<readonly Server[]> {
  if (way === "replica") return store.replicas;
  const voters = await store.followers();
  if (way === "voter") return voters;
  return [await store.startProxy(voters), await store.startProxy(voters)];
}

/** The voter at which the proxy has its shared watch. */
async function upstreamOf({ voters }: Store): Promise<Pod> {
  const watchers = await Promise.all(
    voters.map((voter) => metric(voter.metricsEndpoint, "etcd_debugging_mvcc_watcher_total")),
  );
  const most = Math.max(...watchers);
  assert.ok(most > 0, "no voter has a watch");
  return voters[watchers.indexOf(most)]!;
}

/** The median time of a change, and the mean of its CPU times. */
async function changes(scene: Scene, server: Server): Promise<Values> {
  for (let i = 0; i < WARM_UP_CHANGES; i++) await secondsUntilChanged(scene);
  const costs = startCosts(scene.kind, scene.store.voters, server);
  const times: number[] = [];
  while (times.length < CHANGES) times.push(await secondsUntilChanged(scene));
  return { seconds: median(times), ...costs(CHANGES) };
}

/** A machine is back when it has a change that was put after the kill. */
async function loss(scene: Scene, victim: Server, server: Server): Promise<Values> {
  await sleep(SETTLE_MS);
  const survivors = scene.store.voters.filter((voter) => voter !== victim);
  const costs = startCosts(scene.kind, survivors, server);
  const killedAt = sharedNowMs();
  await victim.stop();
  return { seconds: await secondsUntilChanged(scene, killedAt), ...costs(1) };
}

async function secondsUntilChanged(scene: Scene, since: number = sharedNowMs()): Promise<number> {
  return ((await scene.machines.arrivalOf(await scene.store.change())) - since) / 1000;
}

/** Returns a function that tells the CPU times from now on, for each of `count` events. */
function startCosts(kind: Kind, voters: readonly Server[], server: Server): (n: number) => Values {
  const loops = growthOf(voters, eventLoopSecondsOf);
  const threads = growthOf(voters, cpuSeconds);
  const front = voters.includes(server) ? undefined : growthOf([server], cpuSeconds);
  return (count) => {
    const ms = (seconds: number): number => (1000 * seconds) / count;
    return {
      // etcd has no main thread.
      ...(kind === "quord" && { voterLoopMs: ms(Math.max(...loops())) }),
      voterMs: ms(Math.max(...threads())),
      ...(front && { frontMs: ms(front()[0]!) }),
    };
  };
}
