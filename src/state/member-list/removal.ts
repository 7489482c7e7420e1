/**
 * Whether a member believes a peer which says that the cluster has removed it. A peer that was
 * started with `--force-new-cluster` says so of all others, although no quorum has agreed.
 */
import type { ClusterMember } from "../cluster/index.ts";
import { isQuorum, leaderWithQuorum } from "./quorum.ts";
import { type Answers, hasData, type InCluster } from "./report.ts";

/**
 * - "certain": the voters that may not know of the removal are too few for a quorum.
 * - "doubtful": they are enough, but only with some that do not answer or do not run.
 * - "refuted": a leader with a quorum does not know of it.
 * - "none": nobody says so, or the member has a leader or enough voters to elect one.
 */
export type Removal = "certain" | "doubtful" | "refuted" | "none";

/** `wasRefused` is set if a peer has refused this member's stream as that of a removed member. */
export function judgeRemoval(
  own: Omit<InCluster, "state" | "isStarting" | "heardIds">,
  answers: Answers,
  { wasRefused }: { readonly wasRefused: boolean },
): Removal {
  const all = [...answers.values()].filter((one) => one.state !== "silent");
  const running = all
    .filter((one) => one.state === "member")
    .filter((one) => one.clusterId === own.clusterId);
  const unaware = running.filter(({ removedIds }) => !removedIds.includes(own.id));
  if (!wasRefused && unaware.length === running.length) return "none";
  if (own.removedIds.includes(own.id)) return "certain";
  if (leaderWithQuorum(unaware) !== undefined) return "refuted";
  if (isQuorum(own.members, [own, ...unaware])) return "none";
  const mayBeUnaware = ({ id, name }: ClusterMember): boolean =>
    all
      .filter((one) => one.name === name)
      .every((one) => hasData(one) && one.id === id && !one.removedIds.includes(own.id));
  if (!isQuorum(own.members, [own, ...own.members.filter(mayBeUnaware)])) return "certain";
  // A learner never forgets its leader, because it begins no election.
  const isVoter = own.members.some(({ id, isLearner }) => id === own.id && !isLearner);
  return isVoter && own.leader !== 0n ? "none" : "doubtful";
}
