/**
 * By default, a restore or a takeover raises the revision by at least this. Writes would take many
 * hours for as much, so clients can tell from such a step that a cluster was restored.
 */
export const BUMP_MIN = 1_000_000_000;
