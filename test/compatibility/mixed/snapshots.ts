/** Snapshots between members: an empty member gets the whole state from a leader of either kind. */
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { judge } from "../../lib/cluster/verdict.ts";
import { awaitMoreWrites } from "../../lib/cluster/writes.ts";
import { until } from "../../lib/until.ts";

const FLAGS = ["--snapshot-count", "100", "--snapshot-catchup-entries", "10"];
const PUTS_MIN = 500;

/** Adds an empty learner of each kind to a cluster whose leader is of the other kind. */
export async function emptyLearners(other: Program): Promise<string[]> {
  const cluster = await Cluster.start({ programs: ["etcd", other, "etcd"], flags: FLAGS });
  const nodes = () => cluster.running();
  const load = new Load({ nodes, seed: 1, perSecond: 300 });
  load.start();
  await awaitMoreWrites(load.acknowledgedAt, PUTS_MIN);
  const problems: string[] = [];
  for (const [leader, learner] of [
    [0, other],
    [1, "etcd"],
  ] as const) {
    const sender = cluster.nodes[leader]!;
    await cluster.lead(sender);
    const before = await snapshotsSent(sender.endpoint);
    const node = await cluster.add(learner, { name: `learner${leader}`, isLearner: true });
    await cluster.lead(sender);
    // A learner may answer before the sender has counted its snapshot.
    await until(async () => (await snapshotsSent(sender.endpoint)) > before).catch(() => {});
    const sent = (await snapshotsSent(sender.endpoint)) - before;
    say(`a learner of ${learner} joined ${sender.program}'s cluster with ${sent} snapshots`);
    if (!(sent > 0)) problems.push(`${sender.program} sent no snapshot to ${learner}`);
    await cluster.promote(node);
  }
  problems.push(...(await judge(cluster, load)));
  await cluster.stop();
  return problems;
}

function snapshotsSent(endpoint: string): Promise<number> {
  return metric(endpoint, "etcd_network_snapshot_send_success");
}
