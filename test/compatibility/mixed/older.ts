/** Tests with etcd 3.6: a member of quord joins and leaves its cluster, and opens its directory. */
import { Client } from "../../lib/grpc.ts";
import { Maintenance } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import { pathOf, type Program, type ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes, judge } from "../../lib/cluster/verdict.ts";

const OLDER: Program = "etcd-3.6";

function isMissing(what: string): boolean {
  if (pathOf(OLDER) !== undefined) return false;
  say(`skipped: ${what}: etcd 3.6 was not built; run npm run interop`);
  return true;
}

/**
 * A member joins under load, leads and leaves. Then etcd 3.7 does the same, and the versions that
 * both report are compared.
 */
export async function olderCluster(to: Program): Promise<string[]> {
  if (isMissing("a 3.6 cluster")) return [];
  const problems: string[] = [];
  const stories = new Map<Program, string>();
  for (const program of new Set<Program>(["etcd", to])) {
    const cluster = await Cluster.start({ programs: [OLDER, OLDER, OLDER] });
    const load = new Load({ nodes: () => cluster.running(), seed: 2, perSecond: 250 });
    load.start();
    const story: string[] = [];
    const node = await cluster.add(program, { name: "visitor", isLearner: true });
    story.push(await versions(node));
    await cluster.promote(node);
    await cluster.lead(node);
    await equalHashes(cluster);
    story.push(await versions(node), await versions(cluster.nodes[0]!));
    await cluster.remove(node);
    await equalHashes(cluster);
    story.push(await versions(cluster.nodes[0]!));
    problems.push(...(await judge(cluster, load)));
    await cluster.stop();
    stories.set(program, story.join("; "));
    say(`${program} joined a 3.6 cluster, led it and left: ${stories.get(program)}`);
  }
  const [usual, ours] = [stories.get("etcd"), stories.get(to)];
  if (usual !== ours) problems.push(`in a 3.6 cluster: etcd ${usual}, ${to} ${ours}`);
  return problems;
}

/** What a member says about versions. */
async function versions(node: ClusterNode): Promise<string> {
  const status = await node.status(5_000);
  const page = await fetch(`http://${node.endpoint}/version`);
  const { etcdcluster } = (await page.json()) as { etcdcluster: string };
  return `storage ${status?.storageVersion}, cluster ${etcdcluster}`;
}

/** A directory that 3.6 has written, opened by 3.7 and by ours. */
export async function olderDirectory(to: Program): Promise<string[]> {
  if (isMissing("a 3.6 directory")) return [];
  const stories = new Map<Program, string>();
  const problems: string[] = [];
  for (const program of new Set<Program>(["etcd", to])) {
    const cluster = await Cluster.start({ programs: [OLDER] });
    const nodes = () => cluster.running();
    const load = new Load({ nodes, seed: 3, perSecond: 500, observers: 2 });
    load.start();
    await new Promise((go) => setTimeout(go, 2_000));
    const node = cluster.nodes[0]!;
    await node.stop();
    node.start(program);
    await node.serving();
    problems.push(...(await judge(cluster, load)));
    stories.set(program, `${await settled(node)}`);
    await cluster.stop();
    say(`${program} opened a 3.6 directory: ${stories.get(program)}`);
  }
  const [usual, ours] = [stories.get("etcd"), stories.get(to)];
  if (usual !== ours) problems.push(`a 3.6 directory: etcd ${usual}, ${to} ${ours}`);
  return problems;
}

/** The versions that a member reports after it has raised its storage version to 3.7. */
async function settled(node: ClusterNode): Promise<string> {
  const client = new Client(node.endpoint);
  const until = performance.now() + 60_000;
  for (;;) {
    const status = await client.call(Maintenance.method.status, {});
    if (status.storageVersion === "3.7.0" || performance.now() > until) break;
    await new Promise((go) => setTimeout(go, 100));
  }
  client.close();
  return versions(node);
}
