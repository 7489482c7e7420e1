/** Finds, from object names alone, what is missing from a timeline and whether that is a loss. */
import type { Catalog } from "../catalog.ts";
import type { Segment, Snapshot } from "../names.ts";
import { gapText } from "./restore-plan.ts";
import type { Gap, Timeline } from "../timeline.ts";

export interface Absence {
  /** A sentence for users. */
  readonly text: string;
  /**
   * Whether the absence is a loss. It is not if the entries were never shipped, or if retention may
   * have deleted them.
   */
  readonly isLoss: boolean;
  /**
   * If set, the entries count as missing only if this snapshot's server sent its log (`hasLog`).
   */
  readonly ifLogOf?: Snapshot | undefined;
}

export function absencesOf(catalog: Catalog, timeline: Timeline, nowMs: number): Absence[] {
  const { retention, timelines } = catalog;
  const newest = timelines.at(-1)!;
  // Without a record, nothing shows that retention has deleted anything.
  const keptFromMs = Math.min(nowMs, newest.lastMs) - (retention?.keepMs ?? Infinity);
  const gaps = timeline.gaps.map((gap) => {
    const isKept = (gap.until?.timeMs ?? timeline.lastMs) > keptFromMs;
    return absenceOf(gap, timeline, { isKept });
  });
  const orphans = orphansOf(timeline);
  const [first] = orphans;
  if (first === undefined) return gaps;
  // A destination that was emptied gets a new retention record. Objects from before that record are
  // not expected to exist.
  const isPromised = ({ latestMs }: Segment): boolean =>
    latestMs > keptFromMs && (first.isStart || latestMs > (retention?.sinceMs ?? 0));
  const isLoss = orphans.some(isPromised) || (timeline === newest && newest.spans.length === 0);
  return [{ text: `the snapshot before ${first.name} is missing`, isLoss }, ...gaps];
}

function absenceOf(gap: Gap, timeline: Timeline, { isKept }: { isKept: boolean }): Absence {
  const { after, until, missingBefore } = gap;
  const text = gapText(gap);
  if (missingBefore !== undefined || until === undefined) return { text, isLoss: isKept };
  // If a segment follows the gap here, it is named `start`. Its writer never shipped the missing
  // entries, so nothing was lost.
  if (timeline.segments.some(({ lastIndex }) => lastIndex > after.lastIndex)) {
    return { text, isLoss: false };
  }
  // A writer stores a later snapshot only after the log up to that snapshot, so the log is lost.
  const ifLogOf = timeline.snapshots.findLast(({ index }) => index <= after.lastIndex);
  const entries = `the entries ${after.lastIndex + 1} to ${until.index}`;
  const lost = `the objects with ${entries} are missing before ${until.name}`;
  return { text: lost, isLoss: isKept, ifLogOf };
}

/**
 * The segments that end before the timeline's first snapshot; all segments if it has no snapshot.
 * Segments that have the snapshot's revision are left out, because a new timeline may begin with
 * such segments.
 */
function orphansOf({ snapshots: [first], segments }: Timeline): readonly Segment[] {
  if (first === undefined) return segments;
  return segments.filter((one) => one.lastIndex < first.index && one.revision < first.revision);
}
