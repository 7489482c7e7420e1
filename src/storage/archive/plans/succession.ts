/** Decides whether a timeline has taken over from another one, as after a gap or a restore. */
import type { SnapshotPosition } from "../names.ts";
import { isWhole, lastIndexOf, lastMsOf, objectsOf, type Timeline } from "../timeline.ts";

/** Clocks that work correctly differ by less than this. */
export const CLOCK_ERROR_MS_MAX = 60_000;

/**
 * The entries that a new cluster writes while still at revision 1: it adds its member, elects it,
 * publishes its name and sets its version. Each further revision takes at least one more entry. A
 * restored cluster, in contrast, starts at a high revision without an entry for each.
 */
const FOUNDING_ENTRIES = 3;

/** Whether a snapshot has more revisions than its log can have made. */
export function looksRestored({ revision, index }: SnapshotPosition): boolean {
  return revision > Math.max(1, index - FOUNDING_ENTRIES);
}

/** Whether `later` may come from a cluster that lost the data of `earlier` and started empty. */
export function beganEmpty(later: Timeline, earlier: Timeline): boolean {
  const [first] = later.snapshots;
  if (first === undefined || earlier.lastRevision <= 1) return false;
  if (looksRestored(first)) return false;
  if (earlier.lastRevision <= first.revision && earlier.lastIndex <= first.index) return false;
  // `earlier` must have been ahead before `later` began. A timeline that was written in parallel
  // may be ahead too, but only with objects from a later time.
  return objectsOf(earlier).some(
    (object) =>
      lastMsOf(object) < first.timeMs &&
      (object.revision > first.revision || lastIndexOf(object) > first.index),
  );
}

export interface Candidate {
  readonly timeline: Timeline;
  /** Why this older timeline may hold the latest state, as a sentence for users. */
  readonly why: string;
}

/** The timelines before the newest one that a user may mean by "latest". */
export function olderCandidates(timelines: readonly Timeline[], nowMs: number): Candidate[] {
  const newest = timelines.at(-1)!;
  const { timeMs } = newest.snapshots.at(-1)!;
  // A time in the future does not show that the other timelines are older.
  const sinceMs = timeMs > nowMs + CLOCK_ERROR_MS_MAX ? 0 : timeMs;
  const newestStoredMs = storedMsOf(newest);
  return timelines.slice(0, -1).flatMap((timeline, at) => {
    const { id, lastRevision } = timeline;
    if (timeline.spans.length === 0) return [];
    const isLost = (later: Timeline): boolean =>
      later.snapshots.length === 0 || beganEmpty(later, timeline);
    if (timelines.every((later, i) => i <= at || isLost(later))) {
      const what = `the cluster began empty after the timeline ${id}`;
      return [{ timeline, why: `${what}, which has data up to revision ${lastRevision}` }];
    }
    if (timeline.lastMs > sinceMs && isWhole(timeline)) {
      return [{ timeline, why: `the timeline ${id} was written at the same time as the newest` }];
    }
    // The store's times alone prove nothing, because copying a destination changes them. So the
    // older timeline must also have a higher revision than the newest.
    if (storedMsOf(timeline) > newestStoredMs && lastRevision > newest.lastRevision) {
      return [{ timeline, why: `the timeline ${id} was stored last, perhaps by a wrong clock` }];
    }
    return [];
  });
}

function storedMsOf({ snapshots, segments }: Timeline): number {
  return Math.max(snapshots.at(-1)?.storedMs ?? 0, segments.at(-1)?.storedMs ?? 0);
}
