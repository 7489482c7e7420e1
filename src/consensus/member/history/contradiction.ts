/**
 * Proofs that a leader's history is not this member's. None can succeed while all members keep what
 * they have written, however late or often a message arrives. Each function says what it has found,
 * or returns undefined.
 *
 * In two cases there is no proof:
 *
 * - The member returns late. Say that it stopped at revision 100, and that the reverted voters went
 *   on from 90 to 200 and compacted past its last entry and revision. Their snapshot can then
 *   replace its revisions 91 to 100. It can also do so if etcd created their revision 100.
 * - Both histories have an entry with the same index and term, so the member appends the other
 *   history to its own. This needs a leader that runs etcd, or a log that was just truncated at the
 *   member's last committed entry. Only the comparison of states finds the mix.
 */
import { api } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { LogView, Message } from "../../raft/index.ts";
import { decodeMark, type Mark, markOf } from "./marks.ts";

/** Each founder writes the entries of this term by itself, so their bytes may differ. */
const FOUNDING_TERM = 1;

export interface OwnLog {
  readonly log: LogView;
  /** The last entry of `log` that is known to be committed. Raft's own index may be lower. */
  readonly committed: number;
}

/** Judges an append of a leader whose term is at least this member's. */
export function contradictionInAppend(own: OwnLog, m: Message): string | undefined {
  const { log } = own;
  const { index, logTerm, entries } = m;
  // Of the entries that both sides have, the last ones are enough: histories never join again.
  const shared = entries.slice(0, Math.max(0, log.lastIndex - index));
  const committed = shared.findLast((entry) => entry.index <= own.committed);
  const alike = shared.findLast((entry) => entry.data.length > 0 && log.matches(entry));
  return (
    otherTerm(own, committed ?? { index, term: logTerm }) ??
    (alike && otherData(own, markOf(alike))) ??
    contradictionInMark(own, m)
  );
}

/** Judges the message of a snapshot from a leader whose term is at least this member's. */
export function contradictionInSnapshot(own: OwnLog, m: Message): string | undefined {
  return otherTerm(own, m.snapshot!.meta) ?? contradictionInMark(own, m);
}

/**
 * Judges a read index from a leader of any term. `asked` is the last entry that was committed here
 * when this member asked. Either a quorum has confirmed the leader since, or the leader has
 * committed that entry too: see `HistoryGuard.needsConfirmation`.
 */
export function contradictionInRead(own: OwnLog, m: Message, asked: Mark): string | undefined {
  // A lone voter of etcd answers before it has committed in its term, so its index may lag behind
  // the entries of earlier terms. It cannot lag behind those that it has committed itself.
  if (m.term > asked.term || (m.term === asked.term && m.index >= asked.index)) {
    return contradictionInMark(own, m);
  }
  return (
    `entry ${asked.index} of term ${asked.term} is committed here, ` +
    `but the leader is at entry ${m.index} in term ${m.term}`
  );
}

/**
 * Judges the state in a leader's snapshot, which may be all that is left of the entries to compare.
 * A revision has the time of its entry on all members that know it. Throws PageMiss.
 */
export function contradictionInState(own: State, received: State): string | undefined {
  const [ours, theirs] = [own.store.currentRevision, received.store.currentRevision];
  if (received.storedIndex > Math.max(own.appliedIndex, own.storedIndex) && theirs < ours) {
    return `the revision is ${ours} here, but ${theirs} in the leader's later snapshot`;
  }
  const revision = Math.min(ours, theirs);
  const [here, there] = [own, received].map(({ times }) => times.of(revision));
  if (here === undefined || there === undefined || here.timeMs === there.timeMs) return undefined;
  // A restore makes a revision with this cause on each member by itself.
  if (here.cause === api.CAUSE.ROLLBACK && there.cause === here.cause) return undefined;
  return `revision ${revision} is another write here than in the leader's snapshot`;
}

function contradictionInMark(own: OwnLog, { context }: Message): string | undefined {
  const mark = decodeMark(context);
  return mark && (otherTerm(own, mark) ?? otherData(own, mark));
}

/**
 * A leader has every committed entry (§5.4.3), and terms never fall along a log. So the nearest
 * committed entry also limits the term of one that is compacted here, or yet to come.
 */
function otherTerm(
  { log, committed }: OwnLog,
  { index, term }: Omit<Mark, "checksum">,
): string | undefined {
  // An old etcd sends the term 0 for an entry that it has compacted.
  if (term === 0) return undefined;
  const nearest = Math.min(Math.max(index, log.firstIndex - 1), committed);
  const ours = log.term(nearest)!;
  if (term === ours || (term < ours ? index < nearest : index > nearest)) return undefined;
  return (
    `the committed entry ${nearest} has term ${ours} here, ` +
    `but entry ${index} has term ${term} at the leader`
  );
}

/** A leader makes one entry for each index of its term (§5.3), whether it is committed or not. */
function otherData({ log }: OwnLog, { index, term, checksum }: Mark): string | undefined {
  if (checksum === 0 || term === FOUNDING_TERM) return undefined;
  const ours = log.entry(index);
  if (ours?.term !== term || markOf(ours).checksum === checksum) return undefined;
  return `entry ${index} of term ${term} has other data here than at the leader`;
}
