/**
 * An owner is a cluster together with the clusters that were restored from it. A destination should
 * have one owner. If it has several, a restore asks which is meant, and each deletes only its own
 * timelines.
 */
import type { Catalog } from "../catalog.ts";
import type { SnapshotPosition } from "../names.ts";
import type { Timeline } from "../timeline.ts";
import { looksRestored } from "./succession.ts";

/** The owner of a destination without records of owners, as quord before 0.9.1 wrote it. */
export const FIRST_OWNER = "0";

/** The id in the names of a timeline's objects. The branches of a fork share it. */
export const rootOf = ({ snapshots, segments }: Timeline): string =>
  (snapshots[0] ?? segments[0])!.run.timeline;

/** The owners that records name, by the root of the timeline. */
export function recordedOwners({ records }: Catalog): Map<string, string> {
  const own = records.filter((record) => record.kind === "owner");
  // If two processes have each written a record, all readers must take the same one.
  const ordered = own.toSorted((a, b) => (a.owner < b.owner ? 1 : -1));
  return new Map(ordered.map(({ timeline, owner }) => [timeline, owner]));
}

/**
 * The owner of each timeline, by its root. A timeline without a record has the owner of the one
 * before it, or else of the next, so that a lost record raises no alarm.
 */
export function ownersOf(catalog: Catalog): Map<string, string> {
  const owners = recordedOwners(catalog);
  const roots = catalog.timelines.map(rootOf);
  let owner = roots.map((root) => owners.get(root)).find(Boolean) ?? FIRST_OWNER;
  for (const root of roots) {
    owner = owners.get(root) ?? owner;
    owners.set(root, owner);
  }
  return owners;
}

/** The timelines that have data, and another owner than the timeline with this root. */
function foreignTimelines(catalog: Catalog, root: string): Timeline[] {
  const owners = ownersOf(catalog);
  return catalog.timelines.filter(
    (one) => one.lastRevision > 1 && owners.get(rootOf(one)) !== owners.get(root),
  );
}

/**
 * The timelines in which the writer of the timeline with this root may delete. A writer that has no
 * timeline yet may delete only in a destination with one owner.
 */
export function timelinesToPrune(catalog: Catalog, root: string | undefined): readonly Timeline[] {
  const { timelines } = catalog;
  const owners = ownersOf(catalog);
  if (root === undefined || !owners.has(root)) {
    return new Set(owners.values()).size > 1 ? [] : timelines;
  }
  const foreign = new Set(foreignTimelines(catalog, root));
  return timelines.filter((timeline) => !foreign.has(timeline));
}

/**
 * The foreign timelines that a user may mean in place of this one. Whoever has restored a cluster
 * from the destination has already decided against those that ended earlier.
 */
export function rivalsOf(catalog: Catalog, timeline: Timeline): Timeline[] {
  const [first] = timeline.snapshots;
  const decidedMs = first && isRestoredHere(catalog, first) ? first.timeMs : 0;
  return foreignTimelines(catalog, rootOf(timeline)).filter(
    ({ spans, lastMs }) => spans.length > 0 && lastMs > decidedMs,
  );
}

/** Whether the snapshot's log can lead from the revision of a recorded restore to its own. */
export function isRestoredHere({ records }: Catalog, at: SnapshotPosition): boolean {
  const leadsHere = (from: number): boolean =>
    from <= at.revision && at.revision <= from + at.index;
  return (
    looksRestored(at) && records.some((one) => one.kind === "restore" && leadsHere(one.revision))
  );
}

/** A warning for users if a restore of the latest state has to ask whose state is meant. */
export function sharingWarning(catalog: Catalog): string | undefined {
  const newest = catalog.timelines.at(-1);
  const rival = newest && rivalsOf(catalog, newest).at(-1);
  if (rival === undefined) return undefined;
  return (
    `${catalog.url} has backups of unrelated clusters with the same id, in the timelines ` +
    `${rival.id} and ${newest!.id}: two servers share it, or one has lost its data. A restore ` +
    "needs --timeline; give each cluster a destination of its own"
  );
}
