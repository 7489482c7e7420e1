/**
 * Half an hour of mixed load while a member is killed every 20 s: nothing lost, and no member's
 * memory grows.
 *
 *   npm run suite -- soak [--quick] [--minutes 30] [--every 20] [--rate 300] [--program quord|etcd]
 *                   [--plant rollback]
 *
 * `--plant rollback` resets all members in the middle of the run to their state of some kills
 * before. That loses acknowledged writes, and the command must report it. Memory is the resident
 * size. Each kill starts a new process, so the medians over minutes 5 to 10 and over the last ten
 * minutes are compared.
 */
import { cpSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/common/base/index.ts";
import { quantile } from "../../lib/figures.ts";
import { memoryMib } from "../../lib/memory.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";

const args = readArguments(["minutes", "every", "rate", "program", "plant"]);
const minutes = args.number("minutes", { full: 30, quick: 0.6 });
const everyMs = args.number("every", { full: 20, quick: 6 }) * 1_000;
const perSecond = args.number("rate", { full: 300, quick: 300 });
const program = (args.text("program") ?? "quord") as Program;

/** How long a killed member stays down. */
const DOWN_MS = 1_000;
const SAMPLE_MS = 2_000;
const GROWTH_MAX = 1.1;
const MINUTE = 60_000;

/** The resident size of a process in MiB; undefined when it is gone. */
function residentMib(pid: number): number | undefined {
  try {
    // A process that is exiting gives NaN, which would break the sorting for the median.
    return memoryMib(pid).rss || undefined;
  } catch {
    return undefined;
  }
}

class Memory {
  readonly #samples = new Map<ClusterNode, { readonly at: number; readonly mib: number }[]>();
  readonly #startedAt = performance.now();

  take(nodes: readonly ClusterNode[]): void {
    for (const node of nodes) {
      const mib = node.isServing ? residentMib(node.pid) : undefined;
      if (mib === undefined) continue;
      const samples = this.#samples.get(node) ?? [];
      samples.push({ at: performance.now() - this.#startedAt, mib });
      this.#samples.set(node, samples);
    }
  }

  median(node: ClusterNode, from: number, until: number): number {
    const samples = this.#samples.get(node) ?? [];
    const mibs = samples.flatMap(({ at, mib }) => (at >= from && at < until ? [mib] : []));
    return quantile(mibs, 0.5);
  }

  /** The median of every minute, for each member. */
  lines(nodes: readonly ClusterNode[]): string[] {
    const count = Math.ceil((performance.now() - this.#startedAt) / MINUTE);
    return nodes.map((node) => {
      const each = Array.from({ length: count }, (_, i) =>
        this.median(node, i * MINUTE, (i + 1) * MINUTE).toFixed(0),
      );
      return `${node.name}, MiB by minute: ${each.join(" ")}`;
    });
  }

  problems(nodes: readonly ClusterNode[]): string[] {
    if (minutes < 20) return [];
    return nodes.flatMap((node) => {
      const early = this.median(node, 5 * MINUTE, 10 * MINUTE);
      const late = this.median(node, (minutes - 10) * MINUTE, minutes * MINUTE);
      say(
        `${node.name}: ${early.toFixed(0)} MiB in minutes 5 to 10, ${late.toFixed(0)} in the last 10`,
      );
      return late <= early * GROWTH_MAX ? [] : [`${node.name} grew from ${early} to ${late} MiB`];
    });
  }
}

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
  const cluster = await Cluster.start({ programs: [program, program, program] });
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond });
  load.start();
  const memory = new Memory();
  const sampler = setInterval(() => memory.take(cluster.nodes), SAMPLE_MS);
  const until = performance.now() + minutes * MINUTE;
  let kills = 0;
  const rollback = args.text("plant") === "rollback" ? new Rollback(cluster) : undefined;
  while (performance.now() < until) {
    await sleep(everyMs - DOWN_MS);
    const node = cluster.nodes[prng.below(cluster.nodes.length)]!;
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
  for (const line of memory.lines(cluster.nodes)) say(line);
  const problems = memory.problems(cluster.nodes);
  const rate = load.perSecond.toFixed(0);
  problems.push(...(await judge(cluster, load)));
  say(`${program}: ${kills} kills, ${load.count} requests at ${rate}/s`);
  for (const [kind, count] of load.failures) say(`  ${count} x ${kind}`);
  await cluster.stop();
  return problems;
}

await runCommand("soak", main);
