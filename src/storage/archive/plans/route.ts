import type { DataObject, Segment, Snapshot } from "../names.ts";
import type { Timeline } from "../timeline.ts";

/** The objects that a restore reads. */
export interface Route {
  readonly snapshot: Snapshot;
  /** The segments to replay after the snapshot. The last one may go beyond the target. */
  readonly segments: readonly Segment[];
}

/** Finds the last of `snapshots` from which `segments` lead to `lastIndex`, if there is one. */
export function routeTo(
  lastIndex: number,
  { snapshots, segments }: Pick<Timeline, "snapshots" | "segments">,
): Route | undefined {
  for (const snapshot of snapshots.toReversed()) {
    const chain: Segment[] = [];
    let reached = snapshot.index;
    for (const segment of segments) {
      if (reached >= lastIndex || segment.firstIndex > reached + 1) break;
      if (segment.lastIndex <= reached) continue;
      chain.push(segment);
      reached = segment.lastIndex;
    }
    if (reached >= lastIndex) return { snapshot, segments: chain };
  }
  return undefined;
}

/**
 * The objects that a restore of the timeline's last entry reads, in order. Undefined if that entry
 * cannot be restored.
 */
export function neededForLatest(timeline: Timeline): DataObject[] | undefined {
  const snapshots = timeline.snapshots.slice(-1);
  const route = routeTo(timeline.lastIndex, { snapshots, segments: timeline.segments });
  return route && [route.snapshot, ...route.segments];
}
