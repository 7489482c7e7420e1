/**
 * Runs of one timeline overlap when two backup processes work at once. Nearly always they ship the
 * same log. But a copy of a data directory, or `--force-new-cluster`, lets two clusters go on from
 * one entry, and both may be backed up. A replay must never mix those.
 */
import type { Archive } from "./archive.ts";
import { isSameEntry } from "./entries.ts";
import { ArchiveError, UnreadableError } from "./errors.ts";
import type { DataObject, Run, Segment } from "./names.ts";
import { readSegment } from "./segment.ts";
import { type Timeline, timelineOf } from "./timeline.ts";

/** For each pair of runs, up to this many overlaps are tried, newest first, until one is read. */
const OVERLAPS_MAX = 3;

type Overlap = readonly [Segment, Segment];

/** Returns the timeline itself, or one timeline for each branch if its runs disagree. */
export async function splitAtForks(archive: Archive, timeline: Timeline): Promise<Timeline[]> {
  for (const overlaps of lastOverlaps(timeline.segments)) {
    if (await disagree(archive, overlaps)) return branchesOf(timeline);
  }
  return [timeline];
}

/**
 * For each pair of runs, the last pairs of segments that overlap. Logs that agree there also agree
 * in all earlier entries.
 */
function lastOverlaps(segments: readonly Segment[]): Iterable<readonly Overlap[]> {
  const overlaps = new Map<string, Overlap[]>();
  let open: Segment[] = [];
  for (const segment of segments) {
    open = open.filter(({ lastIndex }) => lastIndex >= segment.firstIndex);
    for (const other of open.filter(({ run }) => run !== segment.run)) {
      const runs = [other.run.id, segment.run.id].toSorted().join();
      const earlier = overlaps.get(runs)?.slice(0, OVERLAPS_MAX - 1) ?? [];
      overlaps.set(runs, [[other, segment], ...earlier]);
    }
    open.push(segment);
  }
  return overlaps.values();
}

async function disagree(archive: Archive, overlaps: readonly Overlap[]): Promise<boolean> {
  for (const [a, b] of overlaps) {
    try {
      const [ours, theirs] = [await readSegment(archive, a), await readSegment(archive, b)];
      return ours.some((entry) => {
        const other = theirs[entry.index - b.firstIndex];
        return other !== undefined && !isSameEntry(entry, other);
      });
    } catch (error) {
      // One bad object must not make the archive unusable. A restore that needs it reports it.
      const isRefused = error instanceof UnreadableError && error.problem === "refused";
      if (!(error instanceof ArchiveError || isRefused)) throw error;
    }
  }
  return false;
}

function branchesOf({ snapshots, segments }: Timeline): Timeline[] {
  const byRun = Map.groupBy([...snapshots, ...segments], ({ run }) => run.id);
  const runs = new Map([...byRun].map(([id, objects]) => [id, objects[0]!.run]));
  const lineage = (leaf: Run): DataObject[] => {
    const parts = [byRun.get(leaf.id)!];
    const seen = new Set([leaf.id]);
    for (
      let { parent } = leaf;
      parent && !seen.has(parent.id);
      parent = runs.get(parent.id)?.parent
    ) {
      const { id, index } = parent;
      seen.add(id);
      // A child run continues from the last entry of one of its parent's segments. So a segment
      // that begins at or before `index` belongs to both runs as a whole.
      const isShared = (object: DataObject): boolean =>
        object.kind === "snapshot" ? object.index <= index : object.firstIndex <= index;
      parts.push((byRun.get(id) ?? []).filter(isShared));
    }
    return parts.flat();
  };
  // Child runs come first, so a run gets its own timeline only if it has objects that no child
  // includes.
  const order = [...runs.values()].toSorted(
    (a, b) => (b.parent?.index ?? 0) - (a.parent?.index ?? 0),
  );
  const taken = new Set<DataObject>();
  return order.flatMap((run) => {
    if (byRun.get(run.id)!.every((object) => taken.has(object))) return [];
    const objects = lineage(run);
    for (const object of objects) taken.add(object);
    return [timelineOf(run.id, objects)];
  });
}
