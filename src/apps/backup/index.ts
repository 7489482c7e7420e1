/**
 * `quord backup`: ships a cluster's snapshots, and the log behind them, to an archive, and checks
 * that they stay there.
 *
 * `steps/` decides, without I/O, clock or chance. Read `events.ts` and `backup.ts` first. Then:
 * `source.ts` is the state of the connection, `rounds.ts` chooses the member and the mode,
 * `follower.ts` decides whether a log goes on, `shipper.ts` and `snapshotter.ts` order the uploads,
 * `retries.ts` repeats them, `checker.ts` looks for losses, and `status.ts` is the health.
 *
 * `runner.ts` carries the effects out: `link.ts` with a member, `destination.ts` with the archive.
 */
export { backupCommand } from "./command.ts";
