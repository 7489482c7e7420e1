/**
 * The CPU time of a put on three members, beside the release 41e0e260. Both clusters run at once
 * and get the same puts in short alternating rounds, so other work on the machine affects both
 * alike.
 *
 *   npm run bench -- put-cpu [--pairs 6]
 */
import { parseArgs } from "node:util";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import type { Program } from "../test/lib/cluster/node.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { median } from "../test/lib/figures.ts";
import { clientOf, putSmall, WARM_UP_PUTS } from "./lib/in-turn.ts";

const LOADS = [
  { atOnce: 200, puts: 60_000 },
  { atOnce: 1, puts: 4_000 },
] as const;

const { values } = parseArgs({ options: { pairs: { type: "string", default: "6" } } });
const earlier: Program = "quord-41e0e260";

const cpuSecondsOf = ({ nodes }: Cluster): number =>
  nodes.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);

/** For each load, the microseconds of all members for a put to the leader, by program. */
async function measurePair(programs: readonly Program[]): Promise<Map<Program, number>[]> {
  const clusters: Cluster[] = [];
  for (const one of programs) clusters.push(await Cluster.start({ programs: [one, one, one] }));
  const clients = (await Promise.all(clusters.map((cluster) => cluster.leader()))).map(clientOf);
  await putSmall(clients, WARM_UP_PUTS);
  const results: Map<Program, number>[] = [];
  for (const { atOnce, puts } of LOADS) {
    const begun = clusters.map(cpuSecondsOf);
    await putSmall(clients, puts, atOnce);
    const micros = clusters.map((one, at) => ((cpuSecondsOf(one) - begun[at]!) * 1e6) / puts);
    results.push(new Map(programs.map((program, at) => [program, micros[at]!])));
  }
  for (const client of clients) client.close();
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  return results;
}

const pairs: Map<Program, number>[][] = [];
for (let at = 0; at < Number(values.pairs); at++) {
  pairs.push(await measurePair(at % 2 === 0 ? [earlier, "quord"] : ["quord", earlier]));
}
for (const [at, { atOnce }] of LOADS.entries()) {
  const of = (program: Program): number[] => pairs.map((pair) => pair[at]!.get(program)!);
  const [before, after] = [of(earlier), of("quord")];
  const more = after.map((micros, pair) => 100 * (micros / before[pair]! - 1));
  const times = `${median(before).toFixed(1)} µs a put, then ${median(after).toFixed(1)}`;
  const range = `${Math.min(...more).toFixed(1)} to ${Math.max(...more).toFixed(1)}`;
  console.log(`${atOnce} at once: ${times}; ${median(more).toFixed(1)} % more (${range})`);
}
process.exit(0);
