import { encodeMark, markOf } from "../history/marks.ts";
import { otherVoters, type VoterOptions } from "../leader/voters.ts";
import { type Entry, MESSAGE_TYPE, message } from "../../raft/index.ts";
import type { NetworkPort, TimePort } from "../ports.ts";

/** A removed member begins to stop within a second, whatever its heartbeat interval. */
const REPEAT_MS = 100;

export interface OwnRemovalOptions extends VoterOptions {
  readonly network: NetworkPort;
  readonly time: TimePort;
  readonly isStopped: () => boolean;
}

/** A committed entry that this member began to apply while it was the leader of `term`. */
export interface LedEntry {
  readonly entry: Entry;
  readonly term: number;
}

/**
 * Tells the voters again and again, until this member stops, that the removal of their leader is
 * committed. A removed leader steps down, so raft says that only once. Voters that missed it would
 * still count this member, and might never reach a quorum.
 *
 * The leader could have sent this very append before it stepped down, so to raft each repetition is
 * a late duplicate. A voter that lacks the entry rejects it.
 *
 * This makes the loss of the quorum rare, but does not rule it out: this member begins to stop when
 * any peer tells it that it was removed. See docs/guarantees.md.
 */
export async function repeatCommitOfRemoval(
  options: OwnRemovalOptions,
  { entry, term }: LedEntry,
): Promise<void> {
  const { memberId: from, network, time, isStopped } = options;
  const { index, term: logTerm } = entry;
  // A voter with a diverged history must not commit another entry of this index and term.
  const context = encodeMark(markOf(entry));
  const appends = otherVoters(options).map((to) =>
    message({ type: MESSAGE_TYPE.app, from, to, term, index, logTerm, commit: index, context }),
  );
  // A shared timer could fire at once, and a peer's refusal would then stop this member too early
  // to answer its clients.
  await time.sleep(REPEAT_MS);
  while (!isStopped()) {
    network.send(appends);
    await time.sleep(REPEAT_MS);
  }
}
