import type { LogView, Status } from "../../raft/index.ts";

/** Any two voters are a majority of at most this many. */
const VOTERS_MAX = 3;

/**
 * Whether a leader may give `asker` its commit index as the read index, without heartbeats.
 *
 * A read index is safe if the leader has committed in its term T, and each member of some quorum
 * was in no later term at some moment after the read began (thesis §6.4). No later leader can then
 * have committed anything before the read began. An answer to a heartbeat proves this of its
 * sender, and nothing more. Here the leader and the asker are the quorum, on these premises:
 *
 * 1. The asker sends its request after the read began, with an id that it never uses for a later
 *    read. So the leader, which is in term T when the request arrives, is in it after that moment.
 * 2. The answer has the term T, and goes to the asker even if another member has forwarded the
 *    request. The asker drops an answer of a term before its own, as raft does with all messages,
 *    in etcd too. So it uses the answer only if it is itself in no later term.
 * 3. Terms never fall, and a member stores a term before it votes or acknowledges entries in it.
 * 4. Both are voters in the configuration that the leader has applied, by which raft also counts
 *    the answers to heartbeats. So during a change of the members, these two are a quorum exactly
 *    when the asker's answer to a heartbeat would have completed one.
 *
 * No premise needs a clock. The leader itself learns nothing from a request, which may be old, so
 * its own reads still need heartbeats.
 */
export function isQuorumWith(asker: bigint, leader: Status, log: Pick<LogView, "term">): boolean {
  const { id, term, commit, softState, configuration } = leader;
  if (softState.role !== "leader" || log.term(commit) !== term) return false;
  const { incoming, outgoing } = configuration.voters;
  if (incoming.length > VOTERS_MAX || outgoing.length > 0) return false;
  return asker !== id && incoming.includes(id) && incoming.includes(asker);
}
