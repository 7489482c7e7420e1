/**
 * Backups in an object store: snapshots, and segments of the log behind them. Each backup process
 * writes a run of its own and overwrites nothing. Runs that continue each other form a timeline.
 * docs/reference/backup-format.md has the format.
 *
 * Read `names.ts` and `envelope.ts`, then `run-writer.ts`, `timeline.ts`, `restore-plan.ts` and
 * `retention.ts`. Calls fail with an `ArchiveError` or a `StoreError`, whose messages are for users.
 */
export { StoreError } from "../object-store/index.ts";
export { type Archive, ARCHIVE_FLAGS, type ArchiveOptions, openArchive } from "./archive.ts";
export { type Catalog, readCatalog } from "./catalog.ts";
export { advancing, isSameEntry, readEntries, readTip, type Tip } from "./entries.ts";
export { ArchiveError } from "./errors.ts";
export type { Piece, Segment, Snapshot } from "./names.ts";
export { gapText, planRestore, type RestorePlan, type Target } from "./restore-plan.ts";
export { prune, type RetentionPolicy } from "./retention.ts";
export { RunWriter, type SegmentFacts, type SnapshotFacts } from "./run-writer.ts";
export { readSnapshot, type ReplaySettings } from "./snapshot.ts";
export type { Gap, Span, Timeline } from "./timeline.ts";
