/**
 * Measures the CPU time of `quord/client` beside that of the npm package etcd3, at one member.
 *
 *   npm run bench -- client [--rounds 7] [--quick]
 *
 * Each client has a process of its own.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { readArguments } from "../test/lib/cluster/command.ts";
import { median } from "../test/lib/figures.ts";
import { endWithUs, startMember } from "../test/lib/processes.ts";
import type { Order } from "./client-load.ts";
import { CORES } from "./lib/report.ts";

const ORDERS: readonly Order[] = [
  { call: "put", atOnce: 100, total: 10_000 },
  { call: "get", atOnce: 100, total: 10_000 },
  { call: "put", atOnce: 1, total: 2_000 },
  { call: "get", atOnce: 1, total: 2_000 },
];
const given = readArguments(["rounds"]);
const rounds = given.number("rounds", { full: 7, quick: 1 });
const { endpoint } = await startMember("quord");
const clients = ["quord", "etcd3"].map((name) =>
  fork(join(import.meta.dirname, "client-load.ts"), [name, endpoint]),
);
clients.forEach(endWithUs);

const rows: string[] = [];
for (const order of ORDERS) {
  const samples: number[][] = [[], []];
  // Round 0 warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) {
      clients[i]!.send(order);
      const [micros] = await once(clients[i]!, "message");
      if (round > 0) samples[i]!.push(micros);
    }
  }
  const [ours, theirs] = samples.map(median) as [number, number];
  const cells = [ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(2)];
  rows.push(`| ${order.call}, ${order.atOnce} at a time | ${cells.join(" | ")} |`);
}
const section = `CPU time of the client's process for one call with a value of 256 bytes. Client and member
share ${CORES}. Medians over ${rounds} alternating rounds.

| call | quord/client, µs | etcd3 1.1.2, µs | ratio |
| --- | ---: | ---: | ---: |
${rows.join("\n")}`;
console.log(section);
process.exit(0);
