/** What savings at light load must not cost: rates at full load, memory, and the time of a restart. */
import { KV } from "../../test/lib/api.ts";
import { say } from "../../test/lib/cluster/command.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import { answers } from "../../test/lib/probe.ts";
import { until } from "../../test/lib/until.ts";
import { generate } from "../lib/generate.ts";
import { LOADS, type Load, READ_KEY, type Sample } from "../lib/loads.ts";
import { cpuSecondsOf, peakMibOf, secondsOf } from "../lib/usage.ts";
import { type Figures, printComparison, type Row, rowsOf } from "./comparison.ts";
import { number } from "./options.ts";
import { type Contender, inTurn, type Side, startSides, stopSides } from "./sides.ts";

const WARM_CALLS = number("warm", 30_000);
const ROUNDS = number("rounds", 5);
/** A number and not a time, so that all stores have the same size at their restart. */
const ROUND_CALLS = 15_000;
/** These leave entries in the log that the database file may lack. */
const PUTS_BEFORE_KILL = 1000;

type Restart = Record<"followerSeconds" | "clusterSeconds" | "cpuSeconds", number>;

const OF_LOAD: Figures<Sample> = {
  "calls/s": (s) => s.perSecond,
  "p99, ms": (s) => s.p99Ms,
  "CPU µs for a call": (s) => s.cpuMicros,
};
const OF_MEMORY: Figures<Side> = {
  "peak resident MiB": ({ cluster }) => peakMibOf(cluster),
  "anonymous MiB": ({ cluster }) =>
    Math.max(...cluster.nodes.map(({ pid }) => memoryMib(pid).anonymous)),
};
const OF_RESTART: Figures<Restart> = {
  "a follower, ms": (s) => s.followerSeconds * 1000,
  "all members, with the election, ms": (s) => s.clusterSeconds * 1000,
  "all members, CPU ms": (s) => s.cpuSeconds * 1000,
};

export async function full(contenders: readonly Contender[]): Promise<void> {
  const sides = await startSides(contenders);
  // etcd's load generator makes all calls here.
  for (const { driver } of sides) driver.stop();
  const pair = { key: Buffer.from(READ_KEY), value: Buffer.alloc(256) };
  for (const { cluster } of sides) await cluster.nodes[0]!.client.call(KV.method.put, pair);
  const rows: Row[] = [];
  for (const load of [LOADS["put-100"], LOADS.linearizable]) {
    say(`measuring ${load.name}`);
    for (const side of sides) await run(side, load, WARM_CALLS);
    const samples = await inTurn(sides, ROUNDS, (side) => run(side, load, ROUND_CALLS));
    rows.push(...rowsOf(OF_LOAD, samples, `${load.name}: `));
  }
  const loaded = sides.map((side) => [side]);
  rows.push(...rowsOf(OF_MEMORY, loaded, "largest member, "));
  say("measuring restarts");
  rows.push(...rowsOf(OF_RESTART, await inTurn(sides, ROUNDS, restart), "restart of "));
  await stopSides(sides);
  printComparison(contenders, rows, [
    `Three members. Medians of ${ROUNDS} alternating rounds of ${ROUND_CALLS} calls, after ${WARM_CALLS} of each kind.`,
    `A restart follows ${PUTS_BEFORE_KILL} puts and SIGKILL, and ends with a linearizable get.`,
  ]);
}

function run({ cluster: { nodes } }: Side, load: Load, calls: number): Promise<Sample> {
  const endpoints = nodes.map(({ endpoint }) => endpoint);
  return generate({ endpoints, pids: nodes.map(({ pid }) => pid) }, load, calls);
}

async function restart(side: Side): Promise<Restart> {
  const { cluster, program } = side;
  const secondsOfRestart = async (nodes: typeof cluster.nodes): Promise<number> => {
    await run(side, LOADS["put-100"], PUTS_BEFORE_KILL);
    await Promise.all(nodes.map((node) => node.kill()));
    return secondsOf(async () => {
      for (const node of nodes) node.start(program);
      // A node's own client would add its pause between two connections.
      await Promise.all(nodes.map(({ clientPort }) => until(() => answers(clientPort))));
    });
  };
  const leader = await cluster.leader();
  const followerSeconds = await secondsOfRestart([cluster.nodes.find((one) => one !== leader)!]);
  const clusterSeconds = await secondsOfRestart(cluster.nodes);
  return { followerSeconds, clusterSeconds, cpuSeconds: cpuSecondsOf(cluster) };
}
