/**
 * `quord backup`: ships a cluster's snapshots, and the log behind them, to an archive. In reading
 * order: `backup.ts` chooses the member, and `link.ts` is the connection to it; `follower.ts` reads
 * its log and decides whether a timeline goes on; `shipper.ts` buffers and uploads one run;
 * `destination.ts` repeats what fails; `snapshots-only.ts` is for etcd; `status.ts` has the age.
 */
export { backupCommand } from "./command.ts";
