/**
 * When a member is ready, for systemd, `/readyz` and `doctor` alike: it serves, and it makes up for
 * the next member that is stopped. So while all members are ready, any one of them may be stopped.
 *
 * A voter that is down or starting does not count against this member, because it is itself not
 * ready. Otherwise one failure would take all members out of a load balancer, and members that
 * start together would wait for each other. A replica makes up for nobody, so it needs neither a
 * vote nor links.
 */
import type { ClusterMember } from "../cluster/index.ts";
import type { Answers, InCluster, MemberData } from "./report.ts";
import { type Wait, waits } from "./waits.ts";

/** What a member that serves clients knows about itself. */
export interface ReadyFacts extends Pick<InCluster, "id" | "clusterId" | "leader" | "members"> {
  readonly isReplica: boolean;
  readonly hasCorruptAlarm: boolean;
  /** The peers with which it has a stream. One direction is enough to elect and to commit. */
  readonly linkedIds: readonly bigint[];
}

/** Why a member that serves is not ready; undefined if it is. */
export function readyObstacle(own: ReadyFacts, answers: Answers): Wait | undefined {
  const knowsVote = ({ members }: Pick<MemberData, "members">): boolean =>
    members.some(({ id, isLearner }) => id === own.id && !isLearner);
  if (!own.isReplica && !knowsVote(own)) return waits.notReady("is a learner, and has no vote yet");
  if (own.leader === 0n) return waits.notReady("has no leader");
  if (own.hasCorruptAlarm) return waits.corruptAlarm();
  if (own.isReplica) return undefined;
  const reports = [...answers.values()]
    .filter((one) => one.state === "member")
    .filter((one) => one.clusterId === own.clusterId);
  const obstacleAt = ({ id, name, peerUrls }: ClusterMember): Wait | undefined => {
    const report = reports.find((one) => one.id === id);
    const runs = report ? !report.isStarting : reports.some((one) => one.heardIds.includes(id));
    if (!runs) return undefined;
    if (!own.linkedIds.includes(id)) return waits.unlinked(name || peerUrls.join());
    // A voter with a longer log would neither vote for this member, nor count its vote.
    if (report === undefined || knowsVote(report)) return undefined;
    return waits.notReady(`has a vote of which ${report.name} does not know yet`);
  };
  return own.members
    .filter(({ id, isLearner }) => id !== own.id && !isLearner)
    .map(obstacleAt)
    .find((wait) => wait !== undefined);
}
