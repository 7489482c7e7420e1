/**
 * Turns the page file of a snapshot into the data directory of a new cluster, for `quordutl
 * snapshot restore` and `quord/testing`.
 */
export { type BootstrapOptions, foundAlone, foundCluster, type Founding } from "./founding.ts";
export { SILENT_LOG } from "./log.ts";
export { latestRevision, rewriteDatabase, writeLog } from "./new-cluster.ts";
