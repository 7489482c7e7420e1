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
const CLOCK_START_MS = Date.UTC(2026, 0, 1);

/**
 * `restoredRevision` for a state of the time `timeMs`, or of an unknown time if that is 0. It is at
 * least what a new store of `CLOCK_START_MS` would get. That bound does not depend on the state,
 * and grows faster than any cluster writes. So a restore begins above all that an earlier restore
 * has reached, from whichever state. The exception is an earlier restore that began above the
 * bound, because its state had a revision near the bound: one from the first hours after a restore.
 */
export function revisionByClock(
  { revision, timeMs }: { readonly revision: number; readonly timeMs: number },
  nowMs: number,
): number {
  const ofState = restoredRevision(revision, nowMs - (timeMs || CLOCK_START_MS));
  return Math.max(ofState, restoredRevision(1, nowMs - CLOCK_START_MS));
}
