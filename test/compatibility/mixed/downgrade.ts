/**
 * Downgrades a cluster to 3.6 and upgrades it again, member by member, as with etcd. After the
 * downgrade is enabled, etcd 3.6 takes over each node with its data, and then quord does again.
 *
 *   npm run suite -- downgrade [--programs quord,quord,etcd]    the programs before and after
 */
import { setTimeout as sleep } from "node:timers/promises";
import { DowngradeRequest_DowngradeAction, Maintenance } from "../../lib/api.ts";
import { EXIT_SKIPPED } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import { pathOf, type Program, type ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";

const VERSION_MS_MAX = 30_000;

const args = readArguments(["programs"]);
if (pathOf("etcd-3.6") === undefined) {
  console.log("skipped: etcd 3.6 was not built; run npm run interop");
  process.exit(EXIT_SKIPPED);
}

/** Waits until all members have this version, of the cluster and of their storage. */
async function reach(nodes: readonly ClusterNode[], version: string): Promise<void> {
  const until = performance.now() + VERSION_MS_MAX;
  for (;;) {
    const seen = await Promise.all(nodes.map(versions));
    if (seen.every((text) => text === `${version} ${version}`)) return;
    if (performance.now() > until) throw new Error(`versions are ${seen}, not ${version}`);
    await sleep(200);
  }
}

async function versions(node: ClusterNode): Promise<string> {
  const page = await fetch(`http://${node.endpoint}/version`).then((reply) => reply.json());
  const { etcdcluster, storage } = page as { etcdcluster: string; storage: string };
  return `${etcdcluster} ${storage}`;
}

/** Whether a downgrade is under way, as each member has it. */
async function isDowngrading(nodes: readonly ClusterNode[]): Promise<boolean> {
  const statuses = await Promise.all(nodes.map((node) => node.status(5_000)));
  return statuses.some((status) => status?.downgradeInfo?.enabled === true);
}

await runCommand("downgrade", async () => {
  const programs = (args.text("programs") ?? "quord,quord,quord").split(",") as Program[];
  const cluster = await Cluster.start({ programs });
  const { nodes } = cluster;
  const load = new Load({ nodes: () => cluster.running(), seed: args.seed, perSecond: 100 });
  load.start();
  await reach(nodes, "3.7.0");
  const leader = await cluster.leader();
  const action = DowngradeRequest_DowngradeAction.ENABLE;
  await leader.client.call(Maintenance.method.downgrade, { action, version: "3.6" });
  await reach(nodes, "3.6.0");
  say("asked to go down to 3.6: the cluster and its storage are there");
  for (const node of nodes) {
    await node.stop();
    node.start("etcd-3.6");
    await node.serving();
    say(`etcd 3.6 has ${node.name}, hash ${await equalHashes(cluster)}`);
  }
  while (await isDowngrading(nodes)) await sleep(500);
  say("all are down, and the downgrade is over");
  for (const [at, node] of nodes.entries()) {
    await node.stop();
    node.start(programs[at]!);
    await node.serving();
    say(`${programs[at]} has ${node.name}, hash ${await equalHashes(cluster)}`);
  }
  await reach(nodes, "3.7.0");
  say("all are up again, and so is the cluster's version");
  const problems = await judge(cluster, load);
  await cluster.stop();
  return problems;
});
