/**
 * `quord backup`: uploads a cluster's snapshots, and the log entries after them, to an archive, and
 * checks that they stay there.
 *
 * `steps/` makes all decisions, without I/O, clocks or randomness. Read `events.ts` and `backup.ts`
 * first. Then: `source.ts` is the state of the connection, `rounds.ts` chooses the member and the
 * mode, `follower.ts` decides whether a member's log continues the backup, `shipper.ts` and
 * `snapshotter.ts` request the uploads, `retries.ts` repeats failed ones, `checker.ts` looks for
 * lost objects, and `status.ts` computes the health.
 *
 * `runner.ts` carries the effects out: `link.ts` with a member, `destination.ts` with the archive.
 */
export { backupCommand } from "./command.ts";
