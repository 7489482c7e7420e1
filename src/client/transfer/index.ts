/**
 * Moves the keys of a prefix out of a cluster and into it, for quordctl and the console.
 * `listing.ts` reads them at one revision; `import-plan.ts` finds what a file would change, and
 * makes those changes in one transaction. The module `key-files` has the formats.
 * `stored-properties.ts` finds the keys that a `.properties` file means, and `overlaps.ts` those
 * that would set one thing twice. `folder-diff.ts` compares two prefixes.
 * `rollback-plan.ts` compares a range with a state from elsewhere, and keeps the differences in a
 * `change-file.ts`; `import-parts.ts` does so for a large file. `parts.ts` writes more differences
 * than one transaction takes.
 */
export { ChangeFile } from "./change-file.ts";
export { compareFolders, type Folder, type FolderDifference, readFolders } from "./folder-diff.ts";
export { PartsPlan } from "./import-parts.ts";
export {
  commitImport,
  countsOf,
  haveSameChanges,
  type ImportCounts,
  type Plan,
  planImport,
} from "./import-plan.ts";
export { type ImportQuery, planQuery } from "./import-query.ts";
export { entriesOf, list } from "./listing.ts";
export { findOverlaps } from "./overlaps.ts";
export { checkRights, commitInParts, deletesTooMany, previewInParts } from "./parts.ts";
export { commitAtOnce, mayBeAtomic, planRollback, type RollbackPlan } from "./rollback-plan.ts";
export { intoStoredKeys } from "./stored-properties.ts";
