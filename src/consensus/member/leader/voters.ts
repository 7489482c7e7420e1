import type { State } from "../../../state/apply/index.ts";
import type { NetworkPort } from "../ports.ts";

export interface VoterOptions {
  readonly memberId: bigint;
  readonly state: State;
  readonly network: Pick<NetworkPort, "activeSince">;
}

export function otherVoters({ state, memberId }: VoterOptions): bigint[] {
  const voters = state.members.list().filter(({ isLearner, id }) => !isLearner && id !== memberId);
  return voters.map(({ id }) => id);
}

export function connected(ids: readonly bigint[], { network }: VoterOptions): bigint[] {
  return ids.filter((id) => network.activeSince(id) !== undefined);
}

/** Whether this member and the other voters that pass a test are a quorum. */
export function hasQuorumOf(passes: (id: bigint) => boolean, options: VoterOptions): boolean {
  const others = otherVoters(options);
  return others.filter(passes).length >= others.length / 2;
}

/** Whether this member and the voters that it is connected to are a quorum. */
export function hasQuorum(options: VoterOptions): boolean {
  return hasQuorumOf((id) => options.network.activeSince(id) !== undefined, options);
}
