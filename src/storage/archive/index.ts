/**
 * Backups in an object store: snapshots, and segments of the log that follows them. Each backup
 * process writes a run of its own and overwrites nothing. Runs that continue each other form a
 * timeline. README.md in this directory has the format.
 *
 * Read `names.ts` and `envelope.ts`, then `run-writer.ts`, `timeline.ts` and `records.ts`. What to
 * read and what to delete is decided from names alone, in `plans/restore-plan.ts` and
 * `plans/retention.ts`; `fallback.ts` and `pruning.ts` carry that out. Calls fail with an
 * `ArchiveError` or a `StoreError`, whose messages are for users.
 */
export { StoreError } from "../object-store/index.ts";
export { type Archive, ARCHIVE_FLAGS, type ArchiveOptions, openArchive } from "./archive.ts";
export {
  type Catalog,
  type CatalogOptions,
  checkKeys,
  hasBackups,
  isListed,
  readCatalog,
} from "./catalog.ts";
export {
  advancing,
  isSameEntry,
  readEntries,
  readLogTail,
  type LogTail,
  withoutContent,
} from "./entries.ts";
export { ArchiveError, UnreadableError } from "./errors.ts";
export { withFallback } from "./fallback.ts";
export { type KeyNeed, keyNeedsOf } from "./plans/key-needs.ts";
export { type Absence, absencesOf } from "./plans/losses.ts";
export { readKeysAgain } from "./keys.ts";
export type { DataObject, Segment, Snapshot } from "./names.ts";
export {
  compareChanges,
  type Identity,
  type KnownOwner,
  matchOwner,
  NO_IDENTITY,
} from "./plans/identity.ts";
export {
  FIRST_OWNER,
  isRestoredHere,
  ownersOf,
  recordedOwners,
  rootOf,
  sharingWarning,
} from "./plans/owners.ts";
export { cutsAt } from "./plans/places.ts";
export { type Now, Retention } from "./pruning.ts";
export {
  type ArchiveRecord,
  type OwnerRecord,
  readRestoreRecords,
  type RestoreRecord,
  writeRecord,
} from "./records.ts";
export {
  AmbiguousTime,
  gapText,
  type RestorePlan,
  type Target,
} from "./plans/restore-plan.ts";
export { neededForLatest } from "./plans/route.ts";
export { CLOCK_ERROR_MS_MAX } from "./plans/succession.ts";
export { retentionText } from "./plans/retention-record.ts";
export { RunWriter, type SegmentFacts, type SnapshotFacts } from "./run-writer.ts";
export { hasLog, readDescription, readSnapshot, type ReplaySettings } from "./snapshot.ts";
export type { Gap, Span, Timeline } from "./timeline.ts";
