/**
 * Cuts and degrades the network of three members while clients work. The real processes run in
 * network namespaces for cuts, and behind a proxy for distance, loss and reordering. Clusters of
 * etcd, of quord and of both go through the same scenarios, and the answers of isolated members are
 * compared.
 *
 *   npm run suite -- cuts [--quick] [--seed N] [--programs etcd,quord,both] [--only REGEXP]
 *                         [--rate 200] [--any-speed]
 *
 * Members have 5 s to elect a leader or to notice its loss, and a minute with `--any-speed`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/common/base/index.ts";
import { Lease } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { blame, readArguments, runCommand, say, skip } from "../../lib/cluster/command.ts";
import { CUTS, BAD_LINKS, type Scenario } from "./cuts-scenarios.ts";
import { Load } from "../../lib/cluster/load.ts";
import { hasNamespaces, Network } from "../../lib/cluster/network.ts";
import { PROBE_LEASE } from "../../lib/cluster/probes.ts";
import { Proxy } from "../../lib/cluster/proxy.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";

/** A member that was away for long must need a snapshot. */
const FLAGS = ["--snapshot-count", "500", "--snapshot-catchup-entries", "100"];

/**
 * How much of each member's log is shown when a scenario fails. With ETCD_LOG_LEVEL=info the logs
 * include elections.
 */
const LOG_CHARS = 30_000;

const CONTENDERS: Readonly<Record<string, readonly Program[]>> = {
  etcd: ["etcd", "etcd", "etcd"],
  quord: ["quord", "quord", "quord"],
  both: ["quord", "etcd", "quord"],
};

const args = readArguments(["programs", "only", "rate"], ["any-speed"]);
const leaderMsMax = args.has("any-speed") ? 60_000 : 5_000;
const perSecond = args.number("rate", { full: 200, quick: 300 });
const only = new RegExp(args.text("only") ?? "");

/** Answers of cut-off members by scenario and request, by contender. */
const answers = new Map<string, Map<string, string>>();

interface Setting {
  readonly cluster: Cluster;
  readonly network: Network | undefined;
  readonly proxies: readonly Proxy[];
  close(): void;
}

async function inNamespaces(programs: readonly Program[]): Promise<Setting> {
  const network = Network.make(programs.length);
  const node = (number: number) => ({ namespace: network.namespaces[number] });
  const cluster = await Cluster.start({ programs, flags: FLAGS, node });
  return { cluster, network, proxies: [], close: () => network.close() };
}

async function behindProxies(programs: readonly Program[]): Promise<Setting> {
  const proxies = programs.map((_, i) => new Proxy(new Prng(args.seed + i)));
  const node = (number: number) => ({
    advertisedPeerPort: (real: number) => proxies[number]!.before(real),
  });
  const cluster = await Cluster.start({ programs, flags: FLAGS, node });
  return {
    cluster,
    network: undefined,
    proxies,
    close: () => {
      for (const proxy of proxies) proxy.close();
    },
  };
}

/** A cluster goes through its scenarios, one after the other, under one load. */
async function play(
  name: string,
  setting: Setting,
  scenarios: readonly Scenario[],
): Promise<string[]> {
  const { cluster } = setting;
  const problems: string[] = [];
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond });
  await cluster.nodes[0]!.client.call(Lease.method.leaseGrant, { ID: PROBE_LEASE, TTL: 3_600n });
  load.start();
  for (const scenario of scenarios) {
    const tell = (request: string, answer: string) => {
      const key = `${scenario.name}: ${request}`;
      answers.set(key, (answers.get(key) ?? new Map<string, string>()).set(name, answer));
    };
    await sleep(500);
    const found = await scenario
      .run({ ...setting, load, tell, leaderMsMax, isQuick: args.isQuick })
      .catch((error: Error) => [error.message]);
    setting.network?.healAll();
    for (const proxy of setting.proxies) proxy.set({});
    await cluster.serving();
    await equalHashes(cluster).catch((error: Error) => found.push(error.message));
    problems.push(...found.map((problem) => `${name}, ${scenario.name}: ${problem}`));
    say(`${name}: ${scenario.name}: ${found.length === 0 ? "well" : found[0]}`);
    if (found.length > 0) say(cluster.logs(LOG_CHARS));
  }
  problems.push(...(await judge(cluster, load)).map((problem) => `${name}: ${problem}`));
  say(`${name}: ${load.count} requests; ${problems.length} problems`);
  for (const [kind, count] of load.failures) say(`  ${name}: ${count} x ${kind}`);
  await cluster.stop();
  setting.close();
  return blame(CONTENDERS[name]!, problems);
}

/** Checks that isolated members of quord gave the same answers as those of etcd. */
function compareAnswers(): string[] {
  const problems: string[] = [];
  for (const [key, told] of answers) {
    const usual = told.get("etcd");
    for (const [name, answer] of told) {
      if (usual !== undefined && answer !== usual) {
        problems.push(`${key}: etcd says ${usual}, ${name} says ${answer}`);
      }
    }
  }
  say(`${answers.size} answers of members that were cut off, ${problems.length} differ`);
  return problems;
}

async function main(): Promise<string[]> {
  say(`seed ${args.seed}`);
  if (!hasNamespaces()) skip("this process may not make network namespaces");
  const chosen = (scenarios: readonly Scenario[]) =>
    scenarios.filter(({ name, isLong }) => only.test(name) && !(args.isQuick && isLong));
  const names = (args.text("programs") ?? (args.isQuick ? "etcd,quord" : "etcd,quord,both")).split(
    ",",
  );
  const tour = async (name: string): Promise<string[]> => {
    const programs = CONTENDERS[name]!;
    const [cuts, links] = [chosen(CUTS), chosen(BAD_LINKS)];
    const problems: string[] = [];
    if (cuts.length > 0) problems.push(...(await play(name, await inNamespaces(programs), cuts)));
    if (links.length > 0)
      problems.push(...(await play(name, await behindProxies(programs), links)));
    return problems;
  };
  const problems: string[] = [];
  if (args.isQuick) problems.push(...(await Promise.all(names.map(tour))).flat());
  else for (const name of names) problems.push(...(await tour(name)));
  return [...problems, ...compareAnswers()];
}

await runCommand("cuts", main);
