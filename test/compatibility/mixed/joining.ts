/**
 * Measures how soon a cluster serves when a member starts: the first one, the last of a quorum, or
 * one that was down. Clusters of etcd, of quord, and of both go through the same scenarios, and
 * quord must not be slower.
 *
 *   npm run suite -- joining [--quick] [--rounds 3] [--only REGEXP]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { quantile } from "../../lib/figures.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import type { Program } from "../../lib/cluster/node.ts";

/** Longer than a leader needs to notice that it has lost its quorum, and to step down. */
const AWAY_MS = 4_000;
/**
 * A member can be added only after the others have been connected for this long (etcd:
 * `HealthInterval`).
 */
const CALM_MS = 5_500;
/** Node.js needs longer to start than Go, and several at once on few cores far longer. */
const GRACE_MS = 2_000;

const args = readArguments(["rounds", "only"]);
const rounds = args.number("rounds", { full: 3, quick: 1 });
const only = new RegExp(args.text("only") ?? "");

/** The programs of the members, in the order in which they come. */
type Programs = readonly [Program, Program, Program];

const CONTENDERS: Readonly<Record<string, Programs>> = {
  etcd: ["etcd", "etcd", "etcd"],
  quord: ["quord", "quord", "quord"],
  "etcd after quord": ["quord", "etcd", "etcd"],
  "quord after etcd": ["etcd", "quord", "quord"],
};

/** Brings a cluster to where its last members have just been started. */
type Scenario = (programs: Programs) => Promise<Cluster>;

function joins(count: 1 | 2, options: { isLearner?: boolean; pauseMs?: number } = {}): Scenario {
  return async (programs) => {
    const cluster = await Cluster.start({ programs: programs.slice(0, count) });
    if (count > 1) await sleep(CALM_MS);
    const node = await cluster.add(programs[count], { name: "late", ...options });
    if (options.isLearner === true) await cluster.promote(node);
    return cluster;
  };
}

/** The last members of a cluster are killed and start again after a while. */
function returns(size: 2 | 3, count: number): Scenario {
  return async (programs) => {
    const cluster = await Cluster.start({ programs: programs.slice(0, size) });
    const away = cluster.nodes.slice(-count);
    await Promise.all(away.map((node) => node.kill()));
    await sleep(AWAY_MS);
    for (const node of away) node.start(node.program);
    return cluster;
  };
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "three found a cluster": (programs) => Cluster.start({ programs }),
  "one becomes two": joins(1),
  "one becomes two, whose second is started late": joins(1, { pauseMs: AWAY_MS }),
  "one becomes two through a learner": joins(1, { isLearner: true }),
  "two become three": joins(2),
  "one of two comes back": returns(2, 1),
  "one of three comes back": returns(3, 1),
  "two of three come back": returns(3, 2),
  "all of three come back": returns(3, 3),
};

/** Milliseconds from the last start of a member until all of them serve. */
async function measure(scenario: Scenario, programs: Programs): Promise<number> {
  const cluster = await scenario(programs);
  await cluster.serving();
  const took = performance.now() - Math.max(...cluster.nodes.map(({ startedAt }) => startedAt));
  await cluster.stop();
  return took;
}

async function main(): Promise<string[]> {
  const problems: string[] = [];
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    if (!only.test(name)) continue;
    const times = new Map<string, number[]>();
    for (let round = 0; round < rounds; round++) {
      for (const [who, programs] of Object.entries(CONTENDERS)) {
        const took = await measure(scenario, programs);
        times.set(who, [...(times.get(who) ?? []), took]);
      }
    }
    const medians = [...times].map(([who, all]) => [who, Math.round(quantile(all, 0.5))] as const);
    say(`${name}: ${medians.map(([who, ms]) => `${who} ${ms} ms`).join(", ")}`);
    const limit = medians[0]![1] + GRACE_MS;
    for (const [who, ms] of medians) {
      if (ms > limit) problems.push(`${name}: ${who} after ${ms} ms, later than ${limit}`);
    }
  }
  return problems;
}

await runCommand("joining", main);
