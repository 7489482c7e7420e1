/**
 * Which machine has which state of some keys; docs/reference/deploy.md describes the layout. In
 * reading order: `report.ts` has the format, and `reporter.ts` keeps a machine's report. `rows.ts`
 * compares the reports with the keys. `follow.ts` repeats that until all are current, and has
 * `renewals.ts` find out whether the machines are still there. `departures.ts` remembers the
 * machines that have left before they were current. `stage.ts` has the format and the rule of a
 * change that only some machines use. `overlay.ts` applies that rule for a machine, and
 * `open-stages.ts` finds such changes. `progress.ts` tells a machine that keys are changing in
 * parts. `notes.ts` has the notes of finished changes, and `grants.ts` the permissions for all of
 * these keys.
 */
export { followRollout, type Rollout } from "./follow.ts";
export { followedKeys } from "./followed-keys.ts";
export { type Grant, grantsToDeploy, grantsToFollow, rangeOfGrant } from "./grants.ts";
export {
  decodeNote,
  encodeNote,
  ifFailed,
  noteKeyOf,
  noteOf,
  notesReader,
} from "./notes.ts";
export {
  failuresOf,
  filesOfStage,
  type GuardedFile,
  ifOpen,
  type OpenStage,
  openStages,
  pairsByKey,
  scopeOf,
  type StagedFile,
} from "./open-stages.ts";
export { type Demand, type Overlay, overlayOf, type Under, valueSelections } from "./overlay.ts";
export { halfWrittenFolders, progressSelections } from "./progress.ts";
export { Renewals, SILENT } from "./renewals.ts";
export {
  type Evidence,
  type FileReport,
  type KeysState,
  machineProblem,
  selectionProblem,
  stateOf,
} from "./report.ts";
export { Reporter } from "./reporter.ts";
export { idOf, type MachineRow, readRows } from "./rows.ts";
export {
  type Assignment,
  changesIn,
  decodeStage,
  encodeStage,
  filesAmong,
  foldersAround,
  type Pace,
  recordKeyOf,
  recordSelections,
  selectionOf,
  type Stage,
  type StagedChange,
  stageNameOf,
  STAGES_PREFIX,
  subjectOfKey,
  valueKeyOf,
  VALUES_PREFIX,
  valuesOf,
} from "./stage.ts";
export { followStreams } from "./streams.ts";
