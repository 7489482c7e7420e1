/**
 * Learners beyond `--max-learners`. Each member checks that limit when it applies an addition, so
 * an entry may raise it only if all members that get the entry know of that.
 */
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { type ClusterMember, idToHex, type MemberRole } from "../../../state/cluster/index.ts";
import type { NetworkPort } from "../ports.ts";

export interface LearnerLimitOptions {
  readonly memberId: bigint;
  readonly state: State;
  readonly network: Pick<NetworkPort, "activeSince" | "version">;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
}

/** The raised limit for a person's learner, if it lacks room only because of replicas. */
export function limitBesideReplicas({ state, roleOf }: LearnerLimitOptions): number | undefined {
  const { learnersMax } = state.settings;
  const learners = state.members.list().filter(({ isLearner }) => isLearner);
  const counted = learners.filter(({ id }) => roleOf(id) !== "replica");
  const mustRaise = counted.length < learnersMax && learners.length >= learnersMax;
  return mustRaise ? learners.length + 1 : undefined;
}

/**
 * Asks the other members whether they would apply a raised limit, and resolves to undefined if so.
 * A member that is away is no obstacle: `Events.membersChanged` sees to it that it gets a snapshot.
 */
export async function refusalToRaise(options: LearnerLimitOptions): Promise<Failure | undefined> {
  const { memberId, state, network, roleOf } = options;
  const isAway = (id: bigint): boolean => network.activeSince(id) === undefined;
  const obstacleAt = async ({ id, name }: ClusterMember): Promise<string | undefined> => {
    const isReplica = roleOf(id) === "replica";
    if (id === memberId || (isReplica && isAway(id))) return undefined;
    const reply = await network.version(id);
    const who = name || idToHex(id);
    if (reply.kind !== "value")
      return isReplica || isAway(id) ? undefined : `${who} does not say whether it allows more`;
    if (reply.value.raisesLearnersMax === true) return undefined;
    return `${who} is etcd, or quord before 0.9.1; upgrade it, remove a learner, or raise --max-learners on all members, the older ones first`;
  };
  const obstacles = await Promise.all(state.members.list().map(obstacleAt));
  const obstacle = obstacles.find((one) => one !== undefined);
  const { code, message } = fail("tooManyLearners");
  return obstacle === undefined ? undefined : { code, message: `${message}: ${obstacle}` };
}
