/**
 * The state of processes that follow a members file. Raft is taken as correct here: a cluster has
 * one member list, which a leader changes at once if it reaches a quorum.
 */
import type { ClusterMember, Roster } from "../../../../src/state/cluster/index.ts";
import type { Presence, Report } from "../../../../src/state/member-list/index.ts";
import { intern } from "../values.ts";

export interface Process {
  /** What it answers, which is also all that it has stored. */
  readonly report: Report;
  /** The id that it has drawn last. A damaged process does not report it. */
  readonly id: bigint;
  /** The version of the file that it has read last, whole or in part. */
  readonly version: number;
  /** Answers of its current round that have arrived already, and may be outdated by its end. */
  readonly heard: readonly Report[];
}

export interface Cluster {
  readonly id: bigint;
  readonly founderIds: readonly bigint[];
  readonly roster: Roster;
  /** The member that was elected last; 0 before the first election. */
  readonly leader: bigint;
}

export interface World {
  readonly processes: readonly Process[];
  /** All that were ever founded. */
  readonly clusters: readonly Cluster[];
}

export function withPresence(process: Process, presence: Presence): Process {
  const { name, list, processId } = process.report;
  return intern({ ...process, report: intern({ name, list, processId, ...presence }), heard: [] });
}

/** The process without data, and with a new id. */
export function emptied(process: Process): Process {
  const id = process.id + 1n;
  return withPresence({ ...process, id }, { state: "empty", id, founders: [] });
}

/** The process as a running member that has this view of its cluster. */
export function serving(process: Process, view: Omit<Cluster, "founderIds">): Process {
  const { id: clusterId, roster, leader } = view;
  const own = { id: process.id, isStarting: leader === 0n, heardIds: [] };
  return withPresence(process, { state: "member", ...own, clusterId, leader, ...roster });
}

export function clusterOf({ report }: Process, { clusters }: World): Cluster | undefined {
  return clusters.find(({ id }) => "clusterId" in report && id === report.clusterId);
}

export function memberIn({ roster }: Cluster, id: bigint): ClusterMember | undefined {
  return roster.members.find((member) => member.id === id);
}

/** Whether one of these processes runs as this member of the cluster. */
export function runs(id: bigint, cluster: Cluster, among: readonly Process[]): boolean {
  return among.some(
    ({ report }) =>
      report.state === "member" && report.id === id && report.clusterId === cluster.id,
  );
}

export function hasQuorum(cluster: Cluster, among: readonly Process[]): boolean {
  const voters = cluster.roster.members.filter(({ isLearner }) => !isLearner);
  return 2 * voters.filter(({ id }) => runs(id, cluster, among)).length > voters.length;
}
