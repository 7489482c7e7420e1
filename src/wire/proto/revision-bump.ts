/**
 * By default, the first restore or takeover of a store raises the revision by more than this.
 * Writes would take many hours for as much, so clients can tell from such a step that a cluster was
 * restored. A later one may raise it by less, because each begins at a revision from the clock.
 */
export const BUMP_MIN = 1_000_000_000;

/** The lowest revision that counts as one from a restore, which begins at trillions. */
export const RESTORED_REVISION_MIN = 1e12;

/**
 * How fast the revision at which a restore begins grows with the clock. This is a bound on what a
 * cluster can write: six times the rate of a member that takes puts as fast as it can.
 */
export const REVISIONS_PER_MS_MAX = 200;
