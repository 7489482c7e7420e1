/**
 * The CPU time of this checkout's members beside those of another commit. Both run at once and get
 * the same calls in turns, so other work on the machine affects both alike. Two equal members can
 * differ by a tenth, so the result is the median of several rounds.
 *
 *   npm run bench -- cpu --against REV [--members 1] [--rounds 3] [--quick]
 */
import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { type Client, kv, maintenance } from "../src/client/core/index.ts";
import { prefixRange } from "../src/wire/proto/index.ts";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import { say } from "../test/lib/cluster/command.ts";
import type { Program } from "../test/lib/cluster/node.ts";
import { median } from "../test/lib/figures.ts";
import { inWaves } from "../test/lib/waves.ts";
import { builtCommit } from "./lib/commit.ts";
import { clientOf, putSmall, WARM_UP_PUTS } from "./lib/in-turn.ts";
import { CORES, table } from "./lib/report.ts";
import { cpuSecondsOf } from "./lib/usage.ts";

type Loads = Readonly<Record<string, (clients: readonly Client[]) => Promise<void>>>;

const { values } = parseArgs({
  options: {
    against: { type: "string", default: "" },
    members: { type: "string", default: "1" },
    rounds: { type: "string", default: "3" },
    quick: { type: "boolean", default: false },
  },
});

const SCALE = values.quick ? 0.01 : 1;
const [NAMESPACES, OBJECTS] = [200, 500 * SCALE];
/** Each store has members of its own. */
const STORES: Readonly<Record<string, Loads>> = {
  "256 bytes": {
    "200 puts at a time": (clients) => putSmall(clients, 200_000 * SCALE),
    "one put at a time": (clients) => putSmall(clients, 4_000 * SCALE, 1),
  },
  "4 KiB": { puts: putObjects, lists: listObjects },
};

const rows = new Map<string, { before: number[]; after: number[] }>();

function note(name: string, program: Program, value: number): void {
  const row = rows.get(name) ?? { before: [], after: [] };
  row[program === "quord" ? "after" : "before"].push(value);
  rows.set(name, row);
}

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

async function fileMb(client: Client): Promise<number> {
  // Afterwards all is committed, and no page is half empty by chance.
  await client.call(maintenance.defragment, {});
  return (await client.call(maintenance.status, {})).dbSizeInUse / 1e6;
}

async function cpuSecondsOfRestart(cluster: Cluster): Promise<number> {
  for (const node of cluster.nodes) await node.stop();
  for (const node of cluster.nodes) node.start(node.program);
  await cluster.serving();
  return cpuSecondsOf(cluster);
}

async function measure(store: string, programs: readonly Program[]): Promise<void> {
  const length = Number(values.members);
  const clusters = await Promise.all(
    programs.map((one) => Cluster.start({ programs: Array.from({ length }, () => one) })),
  );
  const clients = (await Promise.all(clusters.map((cluster) => cluster.leader()))).map(clientOf);
  await putSmall(clients, WARM_UP_PUTS * SCALE);
  for (const [name, load] of Object.entries(STORES[store]!)) {
    const begun = clusters.map(cpuSecondsOf);
    await load(clients);
    for (const [at, program] of programs.entries()) {
      note(`${store}: ${name}, CPU s`, program, cpuSecondsOf(clusters[at]!) - begun[at]!);
    }
  }
  for (const [at, program] of programs.entries()) {
    note(`${store}: database file, MB`, program, await fileMb(clients[at]!));
    clients[at]!.close();
    note(`${store}: a start, CPU s`, program, await cpuSecondsOfRestart(clusters[at]!));
    await clusters[at]!.stop();
  }
}

const earlier = builtCommit(values.against);
if (earlier === undefined) {
  console.error(`--against must name a commit of this checkout, and is "${values.against}".`);
  process.exit(2);
}
const both: readonly Program[] = [earlier, "quord"];
for (let round = 0; round < Number(values.rounds); round++) {
  const programs = round % 2 === 0 ? both : both.toReversed();
  for (const store of Object.keys(STORES)) {
    say(`round ${round + 1} of ${values.rounds}: ${store}`);
    await measure(store, programs);
  }
}
const lines: string[][] = [];
for (const [name, { before, after }] of rows) {
  const ratios = after.map((value, round) => value / before[round]!);
  const figures = [
    ...[before, after, ratios].map(median),
    Math.min(...ratios),
    Math.max(...ratios),
  ];
  lines.push([name, ...figures.map((figure) => figure.toFixed(2))]);
}
console.log(table([CORES, values.against, "this checkout", "ratio", "least", "most"], lines));
process.exit(0);
