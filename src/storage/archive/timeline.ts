import type { DataObject, Segment, Snapshot } from "./names.ts";

/**
 * The snapshots and segments of one log. Several runs may have written them, even with overlaps.
 */
export interface Timeline {
  readonly id: string;
  /** In the order of their indexes. */
  readonly snapshots: readonly Snapshot[];
  /** In the order of their first indexes. */
  readonly segments: readonly Segment[];
  /** What can be restored, in order. */
  readonly spans: readonly Span[];
  /** The ranges after the first snapshot that cannot be restored, in order. */
  readonly gaps: readonly Gap[];
  /** The highest index, revision and time in any object. */
  readonly lastIndex: number;
  readonly lastRevision: number;
  readonly lastMs: number;
}

/** A snapshot, and the log after it up to the first missing entry. */
export interface Span {
  readonly first: Snapshot;
  readonly lastIndex: number;
  readonly lastRevision: number;
  readonly lastMs: number;
}

/** The entries after a span, up to the next snapshot or to the end of the timeline. */
export interface Gap {
  readonly after: Span;
  readonly until: Snapshot | undefined;
  /**
   * The segment after the gap, if the entries were stored and their object is gone. Undefined if
   * the backup never got them, because it was down for too long or the server ships no log.
   */
  readonly missingBefore: Segment | undefined;
}

export const objectsOf = ({ snapshots, segments }: Timeline): DataObject[] => [
  ...snapshots,
  ...segments,
];

/** Whether a restore gets to the last entry of the timeline. */
export const isWhole = ({ spans, lastIndex }: Timeline): boolean =>
  spans.at(-1)?.lastIndex === lastIndex;

export const lastIndexOf = (object: DataObject): number =>
  object.kind === "snapshot" ? object.index : object.lastIndex;

export const lastMsOf = (object: DataObject): number =>
  object.kind === "snapshot" ? object.timeMs : object.latestMs;

/** The index that a replay must have reached to go on with this object. */
export const startOf = (object: DataObject): number =>
  object.kind === "snapshot" ? object.index : object.firstIndex - 1;

/**
 * The time of the timeline's last snapshot or last segment, whichever is later. `lastMs`, the
 * highest time of any object, may be higher if a clock was once ahead.
 */
export const writtenMsOf = ({ snapshots, segments }: Timeline): number =>
  Math.max(snapshots.at(-1)?.timeMs ?? 0, segments.at(-1)?.latestMs ?? 0);

export function timelineOf(id: string, unsorted: readonly DataObject[]): Timeline {
  // A snapshot sorts before the segment that continues from it.
  const rank = (object: DataObject): number => (object.kind === "snapshot" ? 0 : 1);
  const objects = unsorted.toSorted(
    (a, b) => startOf(a) - startOf(b) || rank(a) - rank(b) || lastMsOf(a) - lastMsOf(b),
  );
  const snapshots = objects.filter((object) => object.kind === "snapshot");
  const segments = objects.filter((object) => object.kind === "segment");
  const spans = spansOf(objects);
  const highest = (of: (object: DataObject) => number): number =>
    objects.reduce((most, object) => Math.max(most, of(object)), 0);
  const lastIndex = highest(lastIndexOf);
  const gaps = spans
    .filter((span) => span.lastIndex < lastIndex)
    .map((after, at): Gap => {
      const until = spans[at + 1]?.first;
      const next = segments.find((segment) => segment.lastIndex > after.lastIndex);
      return { after, until, missingBefore: next?.isStart === false ? next : undefined };
    });
  const [lastRevision, lastMs] = [highest((object) => object.revision), highest(lastMsOf)];
  return { id, snapshots, segments, spans, gaps, lastIndex, lastRevision, lastMs };
}

function spansOf(objects: readonly DataObject[]): Span[] {
  const spans: Span[] = [];
  /** The segment that reaches furthest. It may begin before a span's snapshot, and end after it. */
  let furthest: Segment | undefined;
  for (const object of objects) {
    const span = spans.at(-1);
    if (span !== undefined && startOf(object) <= span.lastIndex) {
      spans[spans.length - 1] = extended(span, object);
    } else if (object.kind === "snapshot") {
      const { index: lastIndex, revision: lastRevision, timeMs: lastMs } = object;
      const begun = { first: object, lastIndex, lastRevision, lastMs };
      spans.push(furthest && furthest.lastIndex > lastIndex ? extended(begun, furthest) : begun);
    }
    if (object.kind === "segment" && object.lastIndex > (furthest?.lastIndex ?? 0))
      furthest = object;
  }
  return spans;
}

function extended({ first, lastIndex, lastRevision, lastMs }: Span, object: DataObject): Span {
  return {
    first,
    lastIndex: Math.max(lastIndex, lastIndexOf(object)),
    lastRevision: Math.max(lastRevision, object.revision),
    lastMs: Math.max(lastMs, lastMsOf(object)),
  };
}
