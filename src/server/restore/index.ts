/**
 * Turns the page file of a snapshot into the data directory of a new cluster, for restores, for
 * takeovers and for `quord/testing`. `founding.ts` has the members and the id of the new cluster,
 * and `new-revision.ts` its first revision. `new-database.ts` and `new-cluster.ts` write the files.
 */
export {
  type BootstrapOptions,
  boundToState,
  foundAlone,
  foundCluster,
  type Founding,
} from "./founding.ts";
export { SILENT_LOG } from "./log.ts";
export { latestRevision, rewriteDatabase, writeLog } from "./new-cluster.ts";
export { foundDatabase } from "./new-database.ts";
export { checkClock, revisionAgeMs, revisionByClock } from "./new-revision.ts";
