/**
 * Under load, repeatedly kills a member at random moments while it receives a snapshot, which it
 * needs because it was down for long.
 *
 *   npm run suite -- snapshots [--quick] [--programs quord,etcd] [--rounds 20] [--seed 1]
 *
 * `--programs`: the two members that stay, and the one that is killed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/common/base/index.ts";
import type { Operation } from "../../lib/history/index.ts";
import { perform } from "../../lib/cluster/calls.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { blame, readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { judge } from "../../lib/cluster/verdict.ts";
import { awaitMoreWrites } from "../../lib/cluster/writes.ts";

const FLAGS = ["--snapshot-count", "100", "--snapshot-catchup-entries", "10"];
const PER_SECOND = 300;
/** The number of entries that the member misses while it is down: more than the others keep. */
const MISSED = 300;
/** The size of the store, so that sending a snapshot takes a while. */
const FILL_MB = 24;
const KILLS_MAX = 3;
const KILL_MS_MAX = 1_500;

const args = readArguments(["programs", "rounds"]);

/** Fills the store through the load, so that these writes are part of the history. */
async function fill(node: ClusterNode, load: Load): Promise<void> {
  for (let i = 0; i < (FILL_MB * 1024) / 64; i++) {
    const request = {
      kind: "put",
      key: `fill/${i}`,
      value: `${i}`.padEnd(64 * 1024, "x"),
    } as const;
    const operation: Operation = { by: "fill", calledAt: performance.now(), request };
    const outcome = await perform(node.client, request);
    operation.endedAt = performance.now();
    if ("answer" in outcome) operation.answer = outcome.answer;
    load.operations.push(operation);
  }
}

async function snapshotsSent(nodes: readonly ClusterNode[]): Promise<number> {
  const counts = nodes.map((node) => metric(node.endpoint, "etcd_network_snapshot_send_success"));
  return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
}

async function walk(programs: readonly Program[], rounds: number): Promise<string[]> {
  const random = new Prng(args.seed);
  const cluster = await Cluster.start({ programs, flags: FLAGS });
  const [first, second, killed] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond: PER_SECOND });
  await fill(first, load);
  load.start();
  let kills = 0;
  for (let round = 0; round < rounds; round++) {
    await killed.kill();
    await awaitMoreWrites(load.acknowledgedAt, MISSED);
    for (let left = random.below(KILLS_MAX + 1); left > 0; left--) {
      killed.start(killed.program);
      await sleep(random.below(KILL_MS_MAX));
      await killed.kill();
      kills++;
    }
    killed.start(killed.program);
    await killed.serving();
  }
  const sent = await snapshotsSent([first, second]);
  const problems = await judge(cluster, load);
  // Not every round needs a snapshot: after sending one, the leader keeps its entries for 30 s.
  if (sent === 0) problems.push(`no snapshots were sent`);
  say(`${programs.join(", ")}: ${kills} kills, ${sent} snapshots, ${problems.length} problems`);
  await cluster.stop();
  return problems;
}

async function main(): Promise<string[]> {
  const rounds = args.number("rounds", { full: 20, quick: 5 });
  const chosen = args.text("programs")?.split(",") as Program[] | undefined;
  const pairs = chosen
    ? [chosen]
    : [
        ["quord", "quord"],
        ["etcd", "quord"],
        ["quord", "etcd"],
      ];
  const problems: string[] = [];
  say(`seed ${args.seed}`);
  for (const [staying, killed] of pairs as [Program, Program][]) {
    const found = await walk([staying, staying, killed], rounds);
    problems.push(...blame([staying, killed], found));
  }
  return problems;
}

await runCommand("snapshots", main);
