/** A member behind the link catches up with a leader that goes on writing. */
import { writeFileSync } from "node:fs";
import { Cluster, type NewMember } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import type { ClusterNode, NodeOptions, Program } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { freshFile } from "../../lib/daemon.ts";
import { Clients } from "./clients.ts";
import { Sites } from "./sites.ts";
import { measure, type Result, statusOf, type Trial, writeBacklog } from "./trial.ts";

/** A voter and a replica return after a stop, and a learner is new. etcd's replica is a learner. */
export type Role = "voter" | "learner" | "replica";

export interface MemberTrial extends Trial {
  readonly role: Role;
  readonly by: "log" | "snapshot";
  /** The programs at the first site, and behind the link. */
  readonly near: Program;
  readonly far: Program;
}

/** With the default flags, a leader of quord or etcd has cut its log after so many entries. */
const CUTTING_PUTS = 10_100;
/** How much of each member's log is shown when a trial fails. */
const LOG_CHARS = 30_000;

export async function catchUp(trial: MemberTrial): Promise<Result> {
  const sites = new Sites();
  const cluster = await startCluster(trial, sites);
  try {
    return await runTrial(trial, sites, cluster);
  } finally {
    await cluster.stop();
    sites.close();
  }
}

async function runTrial(trial: MemberTrial, sites: Sites, cluster: Cluster): Promise<Result> {
  const leader = cluster.nodes[0]!;
  await cluster.lead(leader);
  await cluster.nodes[2]?.stop();
  const clients = new Clients(leader.client);
  if (trial.by === "snapshot") await clients.putAll({ count: CUTTING_PUTS, valueBytes: 0 });
  await writeBacklog(trial, clients);
  const member = cluster.nodes[2] ?? (await cluster.enlist(learnerAt(sites)));
  await sites.separate(trial.link);
  const before = await statusOf(leader);
  member.start(trial.far, cluster.joining);
  const result = await measure(trial, leader, {
    sites,
    clients,
    missingBytes: trial.by === "log" ? clients.writtenBytes : Number(before.dbSize),
    hasReached: async ({ raftAppliedIndex }) =>
      ((await member.status())?.raftAppliedIndex ?? 0n) >= raftAppliedIndex,
  });
  const problems = [...result.problems];
  if ((await statusOf(leader)).raftTerm !== before.raftTerm) problems.push("there was an election");
  if (problems.length === 0) problems.push(...(await examine(trial, cluster, member)));
  if (problems.length > 0 && trial.near === "quord") say(cluster.logs(LOG_CHARS));
  return { ...result, problems };
}

/** Checks that the member has the leader's data, and has got them in the planned way. */
async function examine(trial: MemberTrial, cluster: Cluster, node: ClusterNode): Promise<string[]> {
  const snapshots = await metric(node.endpoint, "etcd_network_snapshot_receive_success");
  if (snapshots !== (trial.by === "log" ? 0 : 1)) return [`it got ${snapshots} snapshots`];
  // A learner refuses to hash its store.
  if (trial.role === "learner" || isEtcdsReplica(trial)) await cluster.promote(node);
  await equalHashes(cluster);
  return [];
}

const isEtcdsReplica = ({ role, far }: MemberTrial): boolean =>
  role === "replica" && far === "etcd";

function learnerAt({ far }: Sites): NewMember {
  return { name: "m3", isLearner: true, namespace: far };
}

/** Starts two voters at the first site, and the distant member unless that is a new learner. */
async function startCluster({ role, near, far }: MemberTrial, sites: Sites): Promise<Cluster> {
  const node = (i: number): Partial<NodeOptions> => ({ namespace: sites.namespaces[i] });
  const programs = [near, near, far];
  if (role === "voter") return Cluster.start({ programs, node });
  if (role === "replica" && far !== "etcd") {
    const file = freshFile("members", "");
    const beforeStart = (founders: string): void =>
      writeFileSync(file, `${founders.replaceAll(",", "\n")} replica\n`);
    return Cluster.start({ programs, node, flags: ["--members-file", file], beforeStart });
  }
  // Without this flag, a new cluster refuses a learner for five seconds.
  const flags = ["--strict-reconfig-check=false"];
  const cluster = await Cluster.start({ programs: [near, near], node, flags });
  if (role === "replica") await cluster.add(far, learnerAt(sites));
  return cluster;
}
