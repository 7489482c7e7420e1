import { otherVoters, type VoterOptions } from "../leader/voters.ts";
import { type Entry, MESSAGE_TYPE, message } from "../../raft/index.ts";
import type { NetworkPort, TimePort } from "../ports.ts";

export interface OwnRemovalOptions extends VoterOptions {
  readonly network: NetworkPort;
  readonly time: TimePort;
  readonly tickMs: number;
  readonly isStopped: () => boolean;
}

/** A committed entry that this member began to apply while it was the leader of `term`. */
export interface LedEntry {
  readonly entry: Entry;
  readonly term: number;
}

/**
 * Tells the last voter with each tick, until this member stops, that the removal of its leader is
 * committed. A removed leader steps down, so raft says that only once. A voter that missed it would
 * wait for this member's vote for ever. Two or more voters can elect a leader without that vote.
 *
 * The leader could have sent this very append before it stepped down, so to raft each repetition is
 * a late duplicate. The voter has the entry, because the commit needed both members.
 */
export async function repeatCommitOfRemoval(
  options: OwnRemovalOptions,
  { entry: { index, term: logTerm }, term }: LedEntry,
): Promise<void> {
  const { memberId: from, network, time, tickMs, isStopped } = options;
  const [to, ...others] = otherVoters(options);
  if (to === undefined || others.length > 0) return;
  const append = message({ type: MESSAGE_TYPE.app, from, to, term, index, logTerm, commit: index });
  await time.sleep(tickMs);
  while (!isStopped()) {
    network.send([append]);
    await time.sleep(tickMs);
  }
}
