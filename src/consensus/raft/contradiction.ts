import type { Raft } from "./raft.ts";
import { MESSAGE_TYPE, type Message } from "./types.ts";

/**
 * Says how a leader's message contradicts this log, which cannot happen while all members keep what
 * they have written. Undefined if it does not.
 *
 * A heartbeat commits only entries that this member has acknowledged, so it commits none of a new,
 * empty member. And a leader of this term or a later one has every committed entry (§5.4.3).
 */
export function contradictionOf({ log, term }: Raft, m: Message): string | undefined {
  if (m.term < term) return undefined;
  if (m.type === MESSAGE_TYPE.heartbeat && m.commit > log.lastIndex) {
    return (
      "the log has lost entries that this member had acknowledged, as an older copy would: " +
      // Runbooks search for etcd's words.
      `tocommit(${m.commit}) is out of range [lastIndex(${log.lastIndex})]`
    );
  }
  if (m.type !== MESSAGE_TYPE.app || m.index > log.committed) return undefined;
  // Logs that agree on an entry agree on all before it (§5.3), so one comparison is enough.
  const index = Math.min(m.index + m.entries.length, log.committed);
  const theirs = index === m.index ? m.logTerm : m.entries[index - m.index - 1]!.term;
  const ours = log.term(index);
  // Either side may have compacted the entry, and then does not know its term.
  if (ours === undefined || theirs === 0 || ours === theirs) return undefined;
  return (
    `the committed entry ${index} has term ${ours} here and term ${theirs} at the leader, ` +
    "so some member has run on an older copy of its data"
  );
}
