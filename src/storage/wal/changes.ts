import { ENTRY_TYPE, type Entry } from "../../wire/proto/index.ts";

// A change of the members takes effect when it is applied. The quorums before and after one change
// overlap, but those before and after two need not. So a member must never start with two changes
// beyond its commit index: it would campaign with a current log, and count an outdated quorum.
//
//   1. A leader appends a change only when it has applied the one before it. So a change in any
//      log proves that the previous change of that log is committed.
//   2. `disk/wal-files.ts` writes a hard state which says so before it writes the later change.
//      A torn write is cut at its first damaged record, here and in etcd, so whatever is left of
//      the log has at most one change beyond its commit index.
//   3. etcd and quord up to 1.1.0 write that hard state after the change. For their logs, `openWal`
//      raises the commit index by premise 1.
//   4. Raft does not campaign while a committed change waits to be applied.
//
// Two kinds of changes have no leader. Those of `--force-new-cluster` count as committed once they
// are written. Those that add the founders are committed all together or not at all.

/** The term of the entries that add the founders. The first leader has a later one. */
const FOUNDING_TERM = 1;

export const isChange = ({ type }: Pick<Entry, "type">): boolean => type !== ENTRY_TYPE.normal;

/** Whether this entry proves that the last change of the members before it is committed. */
export function commitsPreviousChange(entry: Pick<Entry, "type" | "term">): boolean {
  return isChange(entry) && entry.term > FOUNDING_TERM;
}
