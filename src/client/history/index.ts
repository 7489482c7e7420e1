/**
 * The past of keys, for quordctl, `quord/client` and `/v1/`. In reading order: `source.ts` makes
 * a `Source` of a client; `times.ts` turns times into revisions and back; `readable.ts` finds what a
 * compaction has left of a point; `diff.ts` compares two revisions; `changes.ts` lists changes,
 * newest first. etcd knows no times, and has no call that lists changes, so for etcd
 * `replay.ts` finds the changes with watches. `rollback.ts` brings an earlier state back, and uses
 * `rollback-writes.ts` if the server cannot plan the rollback itself. `future.ts` has the errors
 * for a number that is no revision of the store. `dry-run.ts` asks whether any change would be
 * refused. `file-records.ts` adds its executable bit to the rollback of one key.
 */
export {
  type ChangesQuery,
  type ChangesPage,
  causeOf,
  changePages,
  changesPage,
  isDeletion,
} from "./changes.ts";
export { isCursor } from "./cursor.ts";
export {
  type Comparison,
  changedKeys,
  changedPairs,
  comparePage,
  type KeyChange,
  keyOf,
  kindOf,
  matchedPairs,
  withValues,
} from "./diff.ts";
export { dryRun } from "./dry-run.ts";
export { recordChanges, recordsOf } from "./file-records.ts";
export { checkRevision, FutureRevision, UnixTimeAsRevision, withFutureHint } from "./future.ts";
export { resolveRead, resolveTarget } from "./readable.ts";
export { sourceOf } from "./source.ts";
export {
  BeforeHistory,
  type Moment,
  momentOf,
  TimesUnknown,
  timeOf,
  timesOf,
} from "./times.ts";
export {
  previewRollback,
  type RollbackPreview,
  rollBack,
  rollbackChanges,
} from "./rollback.ts";
export {
  commitWrites,
  operationOf,
  type RollbackCounts,
  RollbackTally,
  type RolledBack,
  refusal,
} from "./rollback-writes.ts";
