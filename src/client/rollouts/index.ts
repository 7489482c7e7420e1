/**
 * Which machine has which state of some keys; docs/reference/rollouts.md describes the layout. In
 * reading order: `report.ts` has the format, and `reporter.ts` keeps a machine's report. `rows.ts`
 * compares the reports with the keys. `follow.ts` repeats that until all are current, and has
 * `renewals.ts` find out whether the machines are still there. `departures.ts` remembers the
 * machines that have left before they were current. `stage.ts` has the format and the rule of a
 * file that only some machines use, and `open-stages.ts` finds such files.
 */
export { followRollout, type Rollout } from "./follow.ts";
export { followedKeys } from "./followed-keys.ts";
export { filesOfStage, type OpenStage, openStages } from "./open-stages.ts";
export { Renewals, SILENT } from "./renewals.ts";
export {
  type FileReport,
  type KeysState,
  machineProblem,
  REPORTS,
  selectionProblem,
  stateOf,
} from "./report.ts";
export { Reporter } from "./reporter.ts";
export { type MachineRow, readRows } from "./rows.ts";
export {
  type Assignment,
  assignmentOf,
  decodeStage,
  encodeStage,
  fileKeyOf,
  type Pace,
  recordKeyOf,
  sha256Of,
  type Stage,
  STAGES_PREFIX,
} from "./stage.ts";
export { followStreams } from "./streams.ts";
