/**
 * The revision at which a cluster begins after it has lost writes. Clients may have seen the
 * revisions of those writes. A cluster that used them again would hide changes from watchers.
 */

export const BUMP_DEFAULT = 1_000_000_000;

/**
 * A bound on the revisions that a cluster can write in a millisecond: six times the rate of a
 * member that takes puts as fast as it can.
 */
const REVISIONS_PER_MS_MAX = 200;

/**
 * A revision above all that a cluster can reach within `ageMs` after it had `revision`. A negative
 * age, as after a clock was set back, counts as 0.
 */
export function revisionAbove(revision: number, ageMs: number, bump = BUMP_DEFAULT): number {
  return revision + bump + REVISIONS_PER_MS_MAX * Math.max(0, Math.ceil(ageMs));
}

/**
 * `revisionAbove` for a restore, which first rounds up to a multiple of the bump. A backup may still
 * grow while the members are restored, and rounding keeps that from changing the result.
 */
export function restoredRevision(revision: number, ageMs: number, bump = BUMP_DEFAULT): number {
  return revisionAbove(Math.ceil(revision / bump) * bump, ageMs, bump);
}

/** Any fixed time in the past would do. This one leaves revisions for over a thousand years. */
export const CLOCK_START_MS: number = Date.UTC(2026, 0, 1);

/** What a new store of `CLOCK_START_MS` would get. It grows faster than any cluster writes. */
function clockRevision(timeMs: number): number {
  return restoredRevision(1, timeMs - CLOCK_START_MS);
}

/**
 * The first revision after a restore of a state of the time `timeMs`, which is 0 if unknown.
 *
 * A cluster that was below `clockRevision` at some time stays below it. Its restore begins exactly
 * there, and so above all that earlier such restores have reached, from whichever state.
 *
 * Any other state gets at least `restoredRevision`, which can be more than a later restore of an
 * older state gets. Examples are a state after a very large bump, and one without a write since its
 * own restore, because that still has the time from before the restore.
 */
export function revisionByClock(
  { revision, timeMs }: { readonly revision: number; readonly timeMs: number },
  nowMs: number,
): number {
  const byClock = clockRevision(nowMs);
  const isTimeSound = CLOCK_START_MS <= timeMs && timeMs <= nowMs;
  if (isTimeSound && revision < clockRevision(timeMs)) return byClock;
  return Math.max(byClock, restoredRevision(revision, nowMs - (timeMs || CLOCK_START_MS)));
}
