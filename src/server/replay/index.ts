/**
 * Applies log entries to a snapshot, without a server and without a clock: no lease expires unless
 * an entry says so. `replay.ts` does the work, `moment.ts` refuses an unknown time, `changes.ts`
 * reports what has changed, and `fingerprint.ts` compares two states. This module does not know
 * where backups are kept.
 */
export { differences, type Fingerprint } from "./fingerprint.ts";
export { checkNextHasTime } from "./moment.ts";
export { Replay, type ReplayOptions } from "./replay.ts";
export { ReplayError } from "./work-file.ts";
