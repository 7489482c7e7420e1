/** Small requests from etcd's own load generator, to one member or three. */
import { KV } from "../../test/lib/api.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { Cluster } from "../../test/lib/cluster/cluster.ts";
import type { ClusterNode } from "../../test/lib/cluster/node.ts";
import { measure } from "../lib/generate.ts";
import { type Load, LOADS, READ_KEY } from "../lib/loads.ts";
import { peakMibOf } from "../lib/usage.ts";
import type { Round, Values } from "./results.ts";

const SECONDS = 1.5;

export async function oneMember(kind: Kind, scale: number): Promise<Round> {
  const cluster = await start([kind]);
  const round: Round = {};
  for (const name of Object.keys(LOADS) as (keyof typeof LOADS)[]) {
    round[name] = await send(cluster, LOADS[name], scale);
  }
  round.peak = { memoryMib: peakMibOf(cluster) };
  await cluster.stop();
  return round;
}

export async function threeMembers(kind: Kind, scale: number): Promise<Round> {
  const cluster = await start([kind, kind, kind]);
  const leader = await cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const round: Round = {
    "put-100": await send(cluster, LOADS["put-100"], scale),
    "put-1000": await send(cluster, LOADS["put-1000"], scale),
    "put-follower": await send(cluster, LOADS["put-alone"], scale, [follower]),
    linearizable: await send(cluster, LOADS.linearizable, scale),
    peak: { memoryMib: peakMibOf(cluster) },
  };
  await cluster.stop();
  return round;
}

async function start(programs: readonly Kind[]): Promise<Cluster> {
  const cluster = await Cluster.start({ programs });
  const pair = { key: Buffer.from(READ_KEY), value: Buffer.alloc(256, "v") };
  await cluster.nodes[0]!.client.call(KV.method.put, pair);
  return cluster;
}

async function send(
  { nodes }: Cluster,
  load: Load,
  scale: number,
  to: readonly ClusterNode[] = nodes,
): Promise<Values> {
  const target = { endpoints: to.map((one) => one.endpoint), pids: nodes.map((one) => one.pid) };
  const scaled = { ...load, warmup: Math.round(load.warmup * scale) };
  const { perSecond, p99Ms, cpuMicros } = await measure(target, scaled, SECONDS * scale);
  return { perSecond, p99Ms, cpuMicros };
}
