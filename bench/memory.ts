/**
 * What a small store costs in memory: an empty member, and one that took 100,000 puts of 256 bytes
 * to 10,000 keys, quord and etcd in turn. Writes its section of docs/reference/benchmarks.md.
 *
 *   npm run bench -- memory [--rounds 3] [--rest 30]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Kind } from "../test/lib/binaries.ts";
import { median } from "../test/lib/figures.ts";
import { type Memory, memoryMib } from "../test/lib/memory.ts";
import { startMember } from "../test/lib/processes.ts";
import { keyOf, PUT, putRequest } from "./lib/data.ts";
import { Wire } from "./lib/wire.ts";
import { table } from "./lib/report.ts";
import { CORES, writeSection } from "./lib/sections.ts";

const KINDS: readonly Kind[] = ["quord", "etcd"];
const MOMENTS = ["empty", "after the puts", "at rest again"] as const;
const PUTS = 100_000;
const KEYS = 10_000;
const CONNECTIONS = 10;
const CLIENTS_EACH = 10;

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "3" },
    rest: { type: "string", default: "30" },
  },
});
const restSeconds = Number(values.rest);

/** Starts a member and measures its memory at each of the moments. */
async function measure(kind: Kind): Promise<Memory[]> {
  const member = await startMember(kind);
  try {
    await sleep(restSeconds * 1000);
    const empty = memoryMib(member.pid);
    await putAll(member.endpoint);
    const filled = memoryMib(member.pid);
    await sleep(restSeconds * 1000);
    return [empty, filled, memoryMib(member.pid)];
  } finally {
    await member.stop();
  }
}

async function putAll(endpoint: string): Promise<void> {
  const value = Buffer.alloc(256, "v");
  let next = 0;
  const put = async (wire: Wire) => {
    while (next < PUTS) await wire.unary(PUT, putRequest(keyOf(next++ % KEYS), value));
  };
  const connect = async () => {
    const wire = await Wire.connect(endpoint);
    await Promise.all(Array.from({ length: CLIENTS_EACH }, () => put(wire)));
    wire.close();
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, connect));
}

const rounds: Record<Kind, Memory[][]> = { quord: [], etcd: [] };
for (let round = 0; round < Number(values.rounds); round++) {
  for (const kind of KINDS) rounds[kind].push(await measure(kind));
}

const mib = (kind: Kind, moment: number, of: keyof Memory) =>
  median(rounds[kind].map((memories) => memories[moment]![of])).toFixed(0);
const columns = KINDS.flatMap((kind) => [
  { head: `${kind} held`, of: "anonymous" as const, kind },
  { head: "resident", of: "rss" as const, kind },
]);
const rows = MOMENTS.map((name, moment) => {
  const figures = columns.map(({ kind, of }) => mib(kind, moment, of));
  figures.unshift(name);
  return figures;
});
const figures = table(["MiB", ...columns.map(({ head }) => head)], rows);
const count = (number: number) => number.toLocaleString("en");
console.log(figures);
writeSection(
  "Memory of a small store",
  `Written by \`npm run bench -- memory\`: a fresh member, then ${count(PUTS)} puts of 256 bytes to
${count(KEYS)} keys by 100 clients. "Held" is memory that the system cannot reclaim (\`RssAnon\`).
"Resident" (\`VmRSS\`) also counts pages of files, most of them the program itself; the system drops
these when memory is short. "At rest" is after ${restSeconds} s without requests. Medians of
${values.rounds} rounds, on ${CORES}.

${figures}`,
);
