/**
 * Small requests from etcd's own load generator to three members. Both programs get the same number
 * of requests, so they hold the same revisions when their memory is read.
 */
import { KV } from "../../test/lib/api.ts";
import { Cluster } from "../../test/lib/cluster/cluster.ts";
import { generate } from "../lib/generate.ts";
import { LOADS, READ_KEY } from "../lib/loads.ts";
import { peakMibOf } from "../lib/usage.ts";
import type { Measure } from "./compare.ts";
import type { Round } from "./results.ts";

/** With too few requests, the generator prints no 99th percentile. */
const CALLS_MIN = 200;

/** Puts come first, so that gets find a filled store. The first warm-up lets V8 compile the code. */
const STEPS = [
  { name: "put-100", load: LOADS["put-100"], warmCalls: 50_000, calls: 25_000 },
  { name: "put-1000", load: LOADS["put-1000"], warmCalls: 8_000, calls: 25_000 },
  // Single requests use other code than many at a time, and V8 compiles that code late.
  { name: "put-follower", load: LOADS["put-alone"], warmCalls: 4_000, calls: 1_500 },
  { name: "linearizable", load: LOADS.linearizable, warmCalls: 10_000, calls: 40_000 },
] as const;

export const smallValues: Measure = async (kind, scale) => {
  const cluster = await Cluster.start({ programs: [kind, kind, kind] });
  const { nodes } = cluster;
  const leader = await cluster.leader();
  await leader.client.call(KV.method.put, { key: Buffer.from(READ_KEY), value: Buffer.alloc(256) });
  const follower = nodes.find((node) => node !== leader)!;
  const round: Round = {};
  for (const { name, load, warmCalls, calls } of STEPS) {
    const to = name === "put-follower" ? [follower] : nodes;
    const target = { endpoints: to.map((one) => one.endpoint), pids: nodes.map((one) => one.pid) };
    const send = (count: number) =>
      generate(target, load, Math.max(CALLS_MIN, Math.round(count * scale)));
    await send(warmCalls);
    round[name] = await send(calls);
  }
  round.peak = { memoryMib: peakMibOf(cluster) };
  await cluster.stop();
  return round;
};
