/**
 * The CPU time of one member beside the release 645cba7c, which has no checksums. Both run at once
 * and get the same calls in turns, so other work on the machine affects both alike.
 *
 *   npm run bench -- checksums [--rounds 3]
 */
import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { prefixRange } from "../src/wire/proto/index.ts";
import { type Client, kv } from "../src/client/core/index.ts";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import type { ClusterNode } from "../test/lib/cluster/node.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { median } from "../test/lib/figures.ts";
import { inWaves } from "../test/lib/waves.ts";
import { clientOf, putSmall, WARM_UP_PUTS } from "./lib/in-turn.ts";

const PROGRAMS = ["quord-645cba7c", "quord"] as const;
const SMALL_PUTS = 200_000;
const [NAMESPACES, OBJECTS] = [200, 500];

const { values } = parseArgs({ options: { rounds: { type: "string", default: "3" } } });

/** For each load and round, the seconds of the two programs. */
const results = new Map<string, number[][]>();
const note = (load: string, seconds: number[]): void =>
  void results.set(load, [...(results.get(load) ?? []), seconds]);

async function putObjects(clients: readonly Client[]): Promise<void> {
  for (let object = 0; object < OBJECTS; object++) {
    const value = randomBytes(4096);
    for (const client of clients) {
      await inWaves(NAMESPACES, NAMESPACES, (at) =>
        client.call(kv.put, { key: Buffer.from(`/pods/${at}/${object}`), value }),
      );
    }
  }
}

async function listObjects(clients: readonly Client[]): Promise<void> {
  for (let at = 0; at < 2 * NAMESPACES; at++) {
    const range = prefixRange(Buffer.from(`/pods/${at % NAMESPACES}/`));
    for (const client of clients) await client.call(kv.range, range);
  }
}

async function restart(node: ClusterNode): Promise<number> {
  await node.stop();
  node.start(node.program);
  await node.serving();
  return cpuSeconds(node.pid);
}

/** Runs the loads on two new members, and then restarts them. */
async function measure(
  loads: Readonly<Record<string, (clients: readonly Client[]) => Promise<void>>>,
  start: string,
): Promise<void> {
  const clusters = await Promise.all(PROGRAMS.map((one) => Cluster.start({ programs: [one] })));
  const nodes = clusters.map((cluster) => cluster.nodes[0]!);
  const clients = nodes.map(clientOf);
  await putSmall(clients, WARM_UP_PUTS);
  for (const [name, load] of Object.entries(loads)) {
    const begun = nodes.map(({ pid }) => cpuSeconds(pid));
    await load(clients);
    const seconds = nodes.map(({ pid }, at) => cpuSeconds(pid) - begun[at]!);
    note(name, seconds);
  }
  for (const client of clients) client.close();
  for (let i = 0; i < 3; i++) note(start, [await restart(nodes[0]!), await restart(nodes[1]!)]);
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

for (let round = 0; round < Number(values.rounds); round++) {
  const small = { "puts of 256 bytes": (both: readonly Client[]) => putSmall(both, SMALL_PUTS) };
  await measure(small, "a start with small values");
  await measure(
    { "puts of 4 KiB": putObjects, "lists of these": listObjects },
    "a start with them",
  );
}
for (const [load, rounds] of results) {
  const [before, after] = [0, 1].map((at) => median(rounds.map((pair) => pair[at]!)).toFixed(2));
  const ratios = rounds.map((pair) => pair[1]! / pair[0]!);
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  console.log(`${load}: ${before} s, then ${after} s; ${median(ratios).toFixed(2)} (${range})`);
}
process.exit(0);
