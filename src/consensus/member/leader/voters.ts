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

/** Whether this member and the voters that it is connected to are a quorum. */
export function hasQuorum(options: VoterOptions): boolean {
  const others = otherVoters(options);
  return connected(others, options).length >= Math.ceil(others.length / 2);
}
