/**
 * Rules for what a member tells its peers, and for the steps that rest on their messages.
 *
 * Several writes may share a sync. So the disk can be in a later term by the time that a message
 * leaves. That is as safe, because the member then never acts in the earlier term again.
 */
import { crc32c } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import type { EntryId } from "../../../../src/consensus/raft/types.ts";
import { ENTRY_TYPE, type Message } from "../../../../src/wire/proto/index.ts";
import type { Facts, Moment, Term } from "./facts.ts";
import { rule } from "./rule.ts";
import type { StoredLog } from "./stored-log.ts";

/** One life of a member, and what a power loss would leave of its log now. */
export interface Actor {
  readonly facts: Facts;
  readonly member: Member;
  readonly synced: StoredLog;
}

export type Sent = Actor & { readonly m: Message };
type OfTerm = Actor & { readonly term: number };
type OfEntry = Actor & { readonly entry: EntryId };
type OfRead = Actor & { readonly begun: Moment };

// ---- elections

export const isLocal = rule<Sent>("this kind of message never leaves a member", () => false);

export const termIsSynced = rule<Sent>(
  "a member asks or answers in a term only when that term is synced (thesis §3.8)",
  ({ synced, m }) => synced.hardState.term >= m.term,
);

export const ownVoteIsSynced = rule<Sent>(
  "a candidate asks for votes only when its term and its own vote are synced (thesis §3.8)",
  ({ synced, m }) => hasVote(synced, m.term, m.from),
);

// A leader of the same or a later term may have changed the logs that the next two rules compare.

export const namesSyncedLog = rule<Sent>(
  "a candidate asks for votes with the last entry of its synced log (thesis §3.6.1)",
  ({ facts, synced: { last }, m }) =>
    facts.ledTerm >= m.term || (last.index === m.index && last.term === m.logTerm),
);

export const candidateIsUpToDate = rule<Sent>(
  "a vote goes only to a candidate whose log is as up to date as the voter's (thesis §3.6.1)",
  ({ facts, synced: { last }, m }) => {
    if (m.reject || facts.ledTerm >= m.term) return true;
    const theirs = facts.term(m.term).campaigns.get(m.to);
    return theirs !== undefined && (theirs.term - last.term || theirs.index - last.index) >= 0;
  },
);

export const voteIsSynced = rule<Sent>(
  "a vote is given only when it is synced (thesis §3.8)",
  ({ synced, m }) => m.reject || hasVote(synced, m.term, m.to),
);

export const votesOnce = rule<Sent>(
  "a member votes for one candidate in a term (thesis §3.4)",
  ({ facts, m }) => m.reject || (facts.term(m.term).votes.get(m.from) ?? m.to) === m.to,
);

export const isOnlyLeader = rule<OfTerm>(
  "a term has one leader, which does not lead it again after a restart (thesis §3.4)",
  ({ facts, term }) => facts.term(term).leader === undefined,
);

export const isElected = rule<OfTerm>(
  "a leader has the votes of a quorum, and its own vote is synced (thesis §3.4)",
  ({ facts, member, synced, term }) => {
    const self = member.ids.memberId;
    const hasVoted = (id: bigint): boolean =>
      id === self || facts.term(term).votes.get(id) === self;
    return hasVote(synced, term, self) && isQuorum(member, hasVoted);
  },
);

export const hasCommittedEntries = rule<OfTerm>(
  "a leader has all entries that earlier terms have committed (thesis §3.6.3)",
  ({ facts, synced, term }) => facts.lastCommitted.term > term || synced.has(facts.lastCommitted),
);

// ---- replication

export const leadsTerm = rule<Sent>(
  "only the leader of its term sends this kind of message (thesis §3.5)",
  ({ facts, member, m }) => facts.term(m.term).leader === member,
);

export const entriesMatch = rule<Sent>(
  "a leader sends consecutive entries, and an index and a term name one entry (thesis §3.5)",
  ({ facts, m }) => {
    const { offered } = facts.term(m.term);
    return (
      isUnchanged(offered, m.index, m.logTerm) &&
      m.entries.every(
        ({ index, term, data }, i) =>
          index === m.index + 1 + i &&
          isUnchanged(offered, index, term) &&
          isUnchanged(facts.term(term).checksums, index, crc32c(0, data)),
      )
    );
  },
);

export const announcesCommit = rule<Sent>(
  "a leader announces only a commit index that is reached (thesis §3.5)",
  ({ facts, m }) => m.commit <= facts.lastCommitted.index,
);

export const commitsAcknowledged = rule<Sent>(
  "a heartbeat commits only what its receiver has acknowledged in this term (etcd: sendHeartbeat)",
  ({ facts, m }) => m.commit <= (facts.term(m.term).acknowledged.get(m.to) ?? 0),
);

export const successorIsUpToDate = rule<Sent>(
  "the lead is handed only to a member that has acknowledged all that was sent (thesis §3.10)",
  ({ facts, m }) => {
    const { offered, acknowledged } = facts.term(m.term);
    return [...offered.keys()].every((index) => index <= (acknowledged.get(m.to) ?? 0));
  },
);

export const snapshotIsCommitted = rule<Sent>(
  "a snapshot ends at a committed entry of its sender's term or an earlier one (thesis §5.1)",
  ({ facts, m }) => facts.isCommitted(m.snapshot!.meta) && m.snapshot!.meta.term <= m.term,
);

export const entriesAreSynced = rule<Sent>(
  "a follower acknowledges only entries that the leader has sent and that are synced (thesis §3.8)",
  ({ facts, synced, m }) => {
    if (m.reject || m.index === 0 || synced.hardState.term > m.term) return true;
    const term = facts.term(m.term).offered.get(m.index);
    return term !== undefined && synced.has({ index: m.index, term });
  },
);

export const isOnlyChange = rule<OfEntry>(
  "a leader appends a change of the members only when earlier ones are applied (thesis §4.1)",
  ({ member, entry }) => {
    for (let at = member.raftStatus().applied + 1; at < entry.index; at++) {
      if (member.raftLog.entry(at)!.type !== ENTRY_TYPE.normal) return false;
    }
    return true;
  },
);

export const isOfOwnTerm = rule<OfEntry>(
  "a leader commits by counting replicas only an entry of its own term (thesis §3.6.2)",
  ({ member, entry }) => entry.term === member.raftStatus().term,
);

export const quorumHasSynced = rule<OfEntry>(
  "an entry is committed only when a quorum has synced it (thesis §3.5 and §10.2.1)",
  ({ facts, member, entry }) => isQuorum(member, (id) => facts.logs.get(id)?.has(entry) === true),
);

export const isCommitted = rule<OfEntry>(
  "an entry counts as committed only when a leader has committed it (thesis §3.5)",
  ({ facts, entry }) => facts.isCommitted(entry),
);

export const startsFromSyncedLog = rule<Actor>(
  "a member starts with the term, the vote and the entries that are synced (thesis §3.8)",
  ({ member, synced: { hardState, last } }) => {
    // A founder has made its first entries, and has yet to write them.
    if (hardState.term === 0) return true;
    const { term, vote, lastIndex } = member.raftStatus();
    const hasLog = lastIndex === last.index && member.raftLog.term(lastIndex) === last.term;
    return hasLog && term === hardState.term && vote === hardState.vote;
  },
);

// ---- reads

export const hasNoLaterTerm = rule<Sent>(
  "a member confirms a leader only while it has synced no later term (thesis §6.4)",
  ({ synced, m }) => synced.hardState.term <= m.term,
);

export const leaderIsConfirmed = rule<Sent>(
  "a read index is given only when a quorum has confirmed the leader since the request " +
    "(thesis §6.4)",
  // The asker counts, because it drops the answer if it is in a later term.
  (sent) => isConfirmed(sent, sent.facts.askedAt(sent.m), sent.m.to),
);

export const coversCommits = rule<Sent>(
  "a read index covers all that its term and earlier ones had committed at the request " +
    "(thesis §6.4)",
  ({ facts, m }) =>
    facts.isCommitted({ index: m.index, term: m.term }) &&
    m.index >= Math.min(facts.askedAt(m).committed, facts.term(m.term).committed),
);

export const readIsConfirmed = rule<OfRead>(
  "a linearizable read waits for a read index that was asked for after it began (thesis §6.4)",
  (read) => isConfirmed(read, read.begun),
);

export const seesCommits = rule<OfRead>(
  "a linearizable read sees all that was committed before it began (thesis §6.4)",
  ({ member, begun }) => member.state.appliedIndex >= begun.committed,
);

/**
 * Whether the member has since asked a leader for a read index, or has itself led a quorum. After a
 * change of the members, it is not known which voters had to answer.
 */
function isConfirmed({ facts, member }: Actor, { serial }: Moment, asker?: bigint): boolean {
  const self = member.ids.memberId;
  if (facts.reconfigured > serial || (facts.answeredReads.get(self) ?? 0) > serial) return true;
  const hasAnswers = ({ heartbeats }: Term): boolean =>
    isQuorum(member, (id) => id === self || id === asker || (heartbeats.get(id) ?? 0) > serial);
  return facts.ledBy(member).some(hasAnswers);
}

function hasVote({ hardState }: StoredLog, term: number, vote: bigint): boolean {
  return hardState.term > term || (hardState.term === term && hardState.vote === vote);
}

/** `quorums.ts` checks that a member's voters are those of the committed log. */
function isQuorum(member: Member, counts: (id: bigint) => boolean): boolean {
  const voters = member.raftStatus().configuration.voters.incoming;
  return voters.filter(counts).length > voters.length / 2;
}

function isUnchanged(known: ReadonlyMap<number, number>, index: number, value: number): boolean {
  return (known.get(index) ?? value) === value;
}
