/** Faults of the network, and what must hold during and after each. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "../../lib/cluster/cluster.ts";
import type { Load } from "../../lib/cluster/load.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import type { Network } from "../../lib/cluster/network.ts";
import { probe } from "../../lib/cluster/probes.ts";
import type { LinkConditions, Proxy } from "../../lib/cluster/proxy.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { awaitMoreWrites } from "../../lib/cluster/writes.ts";
import { until } from "../../lib/until.ts";

interface Fixture {
  readonly cluster: Cluster;
  readonly network: Network | undefined;
  readonly proxies: readonly Proxy[];
  readonly load: Load;
  readonly isQuick: boolean;
  /** The longest time that the members may take to elect a leader, or to notice its loss. */
  readonly leaderMsMax: number;
  /** Records a member's answer, for the comparison of quord with etcd. */
  tell(request: string, answer: string): void;
}

export interface Scenario {
  readonly name: string;
  /** Left out of a quick run. */
  readonly isLong?: boolean;
  run(fixture: Fixture): Promise<string[]>;
}

const RETURN_MS = 3_000;

interface Roles {
  readonly leader: ClusterNode;
  readonly follower: ClusterNode;
  readonly other: ClusterNode;
  readonly term: bigint;
  readonly at: Readonly<Record<"leader" | "follower" | "other", number>>;
}

async function rolesOf({ cluster }: Fixture): Promise<Roles> {
  const leader = await cluster.leader();
  const [follower, other] = cluster.nodes.filter((node) => node !== leader) as [
    ClusterNode,
    ClusterNode,
  ];
  const indexOf = (node: ClusterNode) => cluster.nodes.indexOf(node);
  const at = { leader: indexOf(leader), follower: indexOf(follower), other: indexOf(other) };
  return { leader, follower, other, term: await termOf(leader), at };
}

async function termOf(node: ClusterNode): Promise<bigint> {
  return (await node.status(5_000))?.raftTerm ?? -1n;
}

/** Checks that a member's return has changed neither the leader nor the term. */
async function stillLeads(
  { cluster }: Fixture,
  leader: ClusterNode,
  term: bigint,
): Promise<string[]> {
  await sleep(RETURN_MS);
  const now = await cluster.leader();
  const nowTerm = await termOf(now);
  if (now === leader && nowTerm === term) return [];
  return [`led by ${now.name} in term ${nowTerm}, not by ${leader.name} in ${term} any more`];
}

/** Returns the leader on which these members agree, if it is one of them. */
async function leaderAmong(
  { leaderMsMax }: Fixture,
  nodes: readonly ClusterNode[],
): Promise<ClusterNode | undefined> {
  const end = performance.now() + leaderMsMax;
  while (performance.now() < end) {
    const statuses = await Promise.all(nodes.map((node) => node.status()));
    const leaders = new Set(statuses.map((status) => status?.leader));
    const [id] = leaders;
    const found = nodes.find((_, i) => statuses[i]?.header?.memberId === id);
    if (leaders.size === 1 && found !== undefined) return found;
    await sleep(50);
  }
  return undefined;
}

async function losesLeader({ leaderMsMax }: Fixture, node: ClusterNode): Promise<boolean> {
  const end = performance.now() + leaderMsMax;
  while (performance.now() < end) {
    if ((await node.status())?.leader === 0n) return true;
    await sleep(50);
  }
  return false;
}

/** Members accept a change of membership only after they have been connected for this long. */
const HEALTHY_MS = 6_000;

/** Waits until an isolated member has lost its leader, then sends it every kind of request. */
async function interview(fixture: Fixture, node: ClusterNode): Promise<string[]> {
  if (!(await losesLeader(fixture, node)))
    return [`${node.name} believes in its leader, all alone`];
  for (const [request, answer] of await probe(node)) fixture.tell(request, answer);
  return [];
}

/** Waits for `ms`, and returns how many writes were acknowledged meanwhile. */
async function acknowledged({ load }: Fixture, ms: number): Promise<number> {
  const before = load.acknowledgedAt.length;
  await sleep(ms);
  return load.acknowledgedAt.length - before;
}

/** Waits for `ms`, and then for a write if none was acknowledged meanwhile. True if none comes. */
async function writesHang({ load }: Fixture, ms: number): Promise<boolean> {
  const before = load.acknowledgedAt.length;
  await sleep(ms);
  return until(() => load.acknowledgedAt.length > before).then(
    () => false,
    () => true,
  );
}

export const CUTS: readonly Scenario[] = [
  // This scenario comes first, because etcd keeps its log for as long as a snapshot hangs on a cut
  // link.
  {
    name: "a follower is away until it needs a snapshot",
    run: async (fixture) => {
      const { leader, at, term } = await rolesOf(fixture);
      const sent = () => metric(leader.endpoint, "etcd_network_snapshot_send_success");
      const before = await sent();
      fixture.network!.isolate(at.follower);
      // The follower's watcher then needs several responses to catch up, each with its own header.
      await awaitMoreWrites(fixture.load.acknowledgedAt, 1_300);
      fixture.network!.healAll();
      const problems = await stillLeads(fixture, leader, term);
      await fixture.cluster.serving();
      await until(async () => (await sent()) > before).catch(() =>
        problems.push("no snapshot was sent"),
      );
      return problems;
    },
  },
  {
    name: "a follower is cut off and comes back",
    run: async (fixture) => {
      await sleep(HEALTHY_MS);
      const { leader, follower, at, term } = await rolesOf(fixture);
      fixture.network!.isolate(at.follower);
      const problems = await interview(fixture, follower);
      if (await writesHang(fixture, 1_000)) problems.push("the majority does not write");
      fixture.network!.healAll();
      return [...problems, ...(await stillLeads(fixture, leader, term))];
    },
  },
  {
    name: "the leader is cut off and comes back",
    run: async (fixture) => {
      await sleep(HEALTHY_MS);
      const { leader, follower, other, at } = await rolesOf(fixture);
      fixture.network!.isolate(at.leader);
      const next = await leaderAmong(fixture, [follower, other]);
      if (next === undefined) return ["the majority elects nobody"];
      const problems = await interview(fixture, leader);
      const term = await termOf(next);
      if (await writesHang(fixture, 1_000)) problems.push("the majority does not write");
      fixture.network!.healAll();
      return [...problems, ...(await stillLeads(fixture, next, term))];
    },
  },
  {
    name: "a follower is heard by nobody",
    run: async (fixture) => {
      const { leader, at, term } = await rolesOf(fixture);
      fixture.network!.cut(at.follower, at.leader);
      fixture.network!.cut(at.follower, at.other);
      await sleep(5_000);
      fixture.network!.healAll();
      return stillLeads(fixture, leader, term);
    },
  },
  {
    name: "a follower hears nobody",
    isLong: true,
    run: async (fixture) => {
      const { leader, at, term } = await rolesOf(fixture);
      fixture.network!.cut(at.leader, at.follower);
      fixture.network!.cut(at.other, at.follower);
      await sleep(5_000);
      fixture.network!.healAll();
      return stillLeads(fixture, leader, term);
    },
  },
  {
    name: "one follower does not hear the leader",
    isLong: true,
    run: async (fixture) => {
      const { leader, at, term } = await rolesOf(fixture);
      fixture.network!.cut(at.leader, at.follower);
      const problems = (await writesHang(fixture, 5_000)) ? ["nobody writes"] : [];
      fixture.network!.healAll();
      return [...problems, ...(await stillLeads(fixture, leader, term))];
    },
  },
  {
    name: "the leader is heard by nobody",
    isLong: true,
    run: async (fixture) => {
      const { follower, other, at } = await rolesOf(fixture);
      fixture.network!.cut(at.leader, at.follower);
      fixture.network!.cut(at.leader, at.other);
      const next = await leaderAmong(fixture, [follower, other]);
      return next === undefined ? ["the others elect nobody"] : [];
    },
  },
  {
    name: "the leader hears nobody",
    isLong: true,
    run: async (fixture) => {
      const { leader, follower, other, at } = await rolesOf(fixture);
      fixture.network!.cut(at.follower, at.leader);
      fixture.network!.cut(at.other, at.leader);
      if (!(await losesLeader(fixture, leader))) return ["a leader that hears nobody goes on"];
      const next = await leaderAmong(fixture, [follower, other]);
      return next === undefined ? ["the others elect nobody"] : [];
    },
  },
  {
    name: "all are cut off from all",
    isLong: true,
    run: async (fixture) => {
      for (const index of fixture.cluster.nodes.keys()) fixture.network!.isolate(index);
      await sleep(2_500);
      const count = await acknowledged(fixture, 1_500);
      fixture.network!.healAll();
      await fixture.cluster.leader();
      return count === 0 ? [] : [`${count} writes acknowledged by nobody`];
    },
  },
  {
    name: "a link that comes and goes",
    isLong: true,
    run: async (fixture) => {
      const { at } = await rolesOf(fixture);
      for (let turn = 0; turn < 15; turn++) {
        fixture.network!.isolate(turn % 2 === 0 ? at.follower : at.leader);
        await sleep(200 + ((turn * 379) % 700));
        fixture.network!.healAll();
        await sleep(200 + ((turn * 211) % 500));
      }
      return (await writesHang(fixture, 3_000)) ? ["nobody writes afterwards"] : [];
    },
  },
];

/** A scenario that degrades the links of all members for a while. Writes must go on. */
function link(name: string, settings: Partial<LinkConditions>, isLong = false): Scenario {
  return {
    name,
    isLong,
    run: async (fixture) => {
      for (const proxy of fixture.proxies) proxy.set(settings);
      const isHung = await writesHang(fixture, fixture.isQuick ? 4_000 : 15_000);
      for (const proxy of fixture.proxies) proxy.set({});
      return isHung ? ["nobody writes"] : [];
    },
  };
}

/** The delay of each member's messages. The round trips take 35, 75 and 100 ms. */
const DISTANCES_MS = [5, 30, 70];

export const BAD_LINKS: readonly Scenario[] = [
  {
    name: "distant members, of which each leads and is killed",
    run: async ({ cluster, proxies, load }) => {
      for (const [at, proxy] of proxies.entries()) proxy.set({ delayMs: DISTANCES_MS[at]! });
      for (const node of cluster.nodes) {
        await cluster.lead(node);
        await awaitMoreWrites(load.acknowledgedAt, 200);
        await node.kill();
        await awaitMoreWrites(load.acknowledgedAt, 200);
        node.start(node.program);
        await node.serving();
      }
      return [];
    },
  },
  link("20 % loss", { loss: 0.2 }),
  link("200 ms delay, 100 ms jitter", { delayMs: 200, jitterMs: 100 }),
  link("little delay, much jitter: reordering", { delayMs: 20, jitterMs: 20 }, true),
  {
    name: "connections that break",
    isLong: true,
    run: async (fixture) => {
      for (let turn = 0; turn < 15; turn++) {
        const proxy = fixture.proxies[turn % fixture.proxies.length]!;
        proxy.set({ isDown: true });
        await sleep(150 + ((turn * 379) % 600));
        proxy.set({});
        await sleep(150 + ((turn * 211) % 400));
      }
      return (await writesHang(fixture, 3_000)) ? ["nobody writes afterwards"] : [];
    },
  },
];
