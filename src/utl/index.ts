/**
 * quordutl works on backups and on the files of a stopped member. quordctl borrows two commands,
 * and `quord/testing` the steps of a restore.
 */
export { type BootstrapOptions, foundCluster } from "./bootstrap.ts";
export { latestRevision, rewriteDatabase, writeLog } from "./new-cluster.ts";
export { restore, statusOf35 } from "./commands/snapshot.ts";
export { globalFlags, Utl } from "./utl.ts";
