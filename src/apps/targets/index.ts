/**
 * Gives a folder on the disk a wanted tree of files, all or nothing. A single file is a tree of one
 * file. The module knows nothing of keys or programs, and keeps its own files outside the target.
 *
 * In reading order: `tree.ts` has what is wanted, and `file-state.ts` what is on the disk.
 * `scanner.ts` reads the disk, `plan.ts` decides what must change, and `patch.ts` alone writes a
 * target. `target.ts` joins these with the `manifest.ts` in its `state-folder.ts`, and `group.ts`
 * has the order of steps that survives a crash. `check-copy.ts` makes what a check sees.
 */
export { Claim } from "./claim.ts";
export type { FileState } from "./file-state.ts";
export { type Check, DiskError, TargetGroup } from "./group.ts";
export type { Access } from "./permissions.ts";
export { pathOf, type TargetSpec } from "./place.ts";
export { StateFolder } from "./state-folder.ts";
export type { Drift, Replacement, Target } from "./target.ts";
export {
  fileNameProblem,
  firstDifference,
  parentOf,
  type Tree,
  type TreeFile,
} from "./tree.ts";
