import type { ClusterMember } from "../cluster/index.ts";
import type { Answer, InCluster, Report } from "./report.ts";

export function isMajority<T>(all: readonly T[], holds: (one: T) => boolean): boolean {
  return 2 * all.filter(holds).length > all.length;
}

/** Whether those that are `present` include a majority of the voters among `members`. */
export function isQuorum(
  members: readonly ClusterMember[],
  present: readonly { readonly id: bigint }[],
): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return isMajority(voters, (voter) => present.some(({ id }) => id === voter.id));
}

/**
 * The report of a leader that a majority of its voters name as theirs. The leader's own word is not
 * enough, because one that is cut off takes some time to notice.
 */
export function leaderWithQuorum(answers: Iterable<Answer>): Report<InCluster> | undefined {
  const reports = [...answers].filter((one) => one.state === "member");
  return reports.find(({ id, clusterId, leader, members }) => {
    const followers = reports.filter((one) => one.leader === id && one.clusterId === clusterId);
    return leader === id && isQuorum(members, followers);
  });
}
