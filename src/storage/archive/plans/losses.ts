/** What the names show to be absent from a timeline, and whether the backup still has to have it. */
import type { Catalog } from "../catalog.ts";
import type { Segment, Snapshot } from "../names.ts";
import { gapText } from "./restore-plan.ts";
import type { Gap, Timeline } from "../timeline.ts";

export interface Absence {
  /** A sentence for users. */
  readonly text: string;
  /** False for entries that were never shipped, and for what retention may have deleted. */
  readonly isLoss: boolean;
  /** If set, it is absent only if this snapshot is from a server that sent its log (`hasLog`). */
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
  // A destination that was emptied gets a new record, and promises nothing from before that.
  const isPromised = ({ latestMs }: Segment): boolean =>
    latestMs > keptFromMs && (first.isStart || latestMs > (retention?.sinceMs ?? 0));
  const isLoss = orphans.some(isPromised) || (timeline === newest && newest.spans.length === 0);
  return [{ text: `the snapshot before ${first.name} is missing`, isLoss }, ...gaps];
}

function absenceOf(gap: Gap, timeline: Timeline, { isKept }: { isKept: boolean }): Absence {
  const { after, until, missingBefore } = gap;
  const text = gapText(gap);
  if (missingBefore !== undefined || until === undefined) return { text, isLoss: isKept };
  // A segment behind the gap is a `start`, by which its writer says that it had a gap.
  if (timeline.segments.some(({ lastIndex }) => lastIndex > after.lastIndex)) {
    return { text, isLoss: false };
  }
  // A writer stores a later snapshot only when it has stored the log up to it.
  const ifLogOf = timeline.snapshots.findLast(({ index }) => index <= after.lastIndex);
  const entries = `the entries ${after.lastIndex + 1} to ${until.index}`;
  const lost = `the objects with ${entries} are missing before ${until.name}`;
  return { text: lost, isLoss: isKept, ifLogOf };
}

/** Segments before the first snapshot. Those that a timeline takes along have its revision. */
function orphansOf({ snapshots: [first], segments }: Timeline): readonly Segment[] {
  if (first === undefined) return segments;
  return segments.filter((one) => one.lastIndex < first.index && one.revision < first.revision);
}
