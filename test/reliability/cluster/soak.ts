/**
 * Half an hour of mixed load while a member is killed every 20 s: nothing lost, and no member's
 * memory grows or passes a ceiling.
 *
 *   npm run suite -- soak [--quick] [--minutes 30] [--every 20] [--rate 300] [--program quord|etcd]
 *                   [--plant rollback|leak]
 *
 * `--plant rollback` resets all members in the middle of the run to their state of some kills
 * before. That loses acknowledged writes, and the command must report it. `--plant leak` makes a
 * member leak. One member is never killed, because a kill would hide a leak.
 */
import { cpSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/common/base/index.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";
import { leakingEnvironment, MINUTE, SoakMemory } from "./soak-memory.ts";

const args = readArguments(["minutes", "every", "rate", "program", "plant"]);
const minutes = args.number("minutes", { full: 30, quick: 0.6 });
const everyMs = args.number("every", { full: 20, quick: 6 }) * 1_000;
const perSecond = args.number("rate", { full: 300, quick: 300 });
const program = (args.text("program") ?? "quord") as Program;

/** How long a killed member stays down. */
const DOWN_MS = 1_000;
const SAMPLE_MS = 2_000;

/** Copies the data directories of the stopped members, and later puts the copies back. */
class Rollback {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async keep(): Promise<void> {
    await this.#still((node) => cpSync(node.dir, `${node.dir}.kept`, { recursive: true }));
  }

  async back(): Promise<void> {
    await this.#still((node) => {
      rmSync(node.dir, { recursive: true });
      cpSync(`${node.dir}.kept`, node.dir, { recursive: true });
    });
    say("planted: all members are what they were before");
  }

  async #still(run: (node: ClusterNode) => void): Promise<void> {
    const { nodes } = this.#cluster;
    await Promise.all(nodes.map((node) => node.kill()));
    nodes.forEach(run);
    for (const node of nodes) node.start(program);
    await this.#cluster.serving();
  }
}

async function main(): Promise<string[]> {
  say(`seed ${args.seed}`);
  const prng = new Prng(args.seed);
  const env = args.text("plant") === "leak" ? leakingEnvironment() : {};
  const cluster = await Cluster.start({
    programs: [program, program, program],
    node: (number) => (number === 0 ? { env } : {}),
  });
  const [spared, ...victims] = cluster.nodes;
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond });
  load.start();
  const memory = new SoakMemory(cluster.nodes, spared!);
  const sampler = setInterval(() => memory.take(), SAMPLE_MS);
  const until = performance.now() + minutes * MINUTE;
  let kills = 0;
  const rollback = args.text("plant") === "rollback" ? new Rollback(cluster) : undefined;
  while (performance.now() < until) {
    await sleep(everyMs - DOWN_MS);
    const node = victims[prng.below(victims.length)]!;
    // Once the spared member leads, no leader would be killed again without this.
    if (prng.below(3) === 0) await cluster.lead(node);
    await node.kill();
    await sleep(DOWN_MS);
    node.start(program);
    await node.serving();
    kills++;
    if (kills === 1) await rollback?.keep();
    if (kills === 3) await rollback?.back();
    if (kills % 9 === 0) say(`${kills} kills, ${load.count} requests, revision ${load.revision}`);
  }
  clearInterval(sampler);
  await equalHashes(cluster);
  const problems = memory.judge(minutes);
  const rate = load.perSecond.toFixed(0);
  problems.push(...(await judge(cluster, load)));
  say(`${program}: ${kills} kills, ${load.count} requests at ${rate}/s`);
  for (const [kind, count] of load.failures) say(`  ${count} x ${kind}`);
  await cluster.stop();
  return problems;
}

await runCommand("soak", main);
