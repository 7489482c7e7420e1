/** Locates a revision or a time in a timeline, as far as the object names allow. */
import { type Entry, entryTimeMs, isRequest } from "../../../wire/proto/index.ts";
import { advancing } from "../entries.ts";
import type { DataObject } from "../names.ts";
import {
  lastIndexOf,
  lastMsOf,
  objectsOf,
  type Span,
  startOf,
  type Timeline,
} from "../timeline.ts";

export interface Place {
  readonly timeline: Timeline;
  readonly span: Span;
  /**
   * For a target time: the entries up to this index are surely not later than the target. For the
   * entries after it, `cutsAt` decides by their timestamps.
   */
  readonly sureIndex: number;
  /** No entry after this index is needed. Invariant: sureIndex <= lastIndex. */
  readonly lastIndex: number;
}

export function endOf(timeline: Timeline, span: Span): Place {
  return { timeline, span, sureIndex: span.lastIndex, lastIndex: span.lastIndex };
}

/** The place of a revision, as a list of one. The list is empty if no span covers the revision. */
export function placesOfRevision(timeline: Timeline, revision: number): Place[] {
  const span = timeline.spans.findLast(({ first }) => first.revision <= revision);
  if (span === undefined || span.lastRevision < revision) return [];
  const reached = objectsOf(timeline)
    .filter((object) => object.revision >= revision)
    .reduce((lowest, object) => Math.min(lowest, lastIndexOf(object)), span.lastIndex);
  const lastIndex = Math.max(reached, span.first.index);
  return [{ timeline, span, sureIndex: lastIndex, lastIndex }];
}

const firstMsOf = (object: DataObject): number =>
  object.kind === "snapshot" ? object.timeMs : object.earliestMs;

/**
 * Finds each place where the log's times cross `timeMs`, or where a span ends before that time.
 * There are several places if a clock went back. Snapshots inside a span are ignored, because their
 * times come from the writer's clock, while those of entries come from the leader's.
 */
export function placesOfTime(timeline: Timeline, timeMs: number): Place[] {
  const places: Place[] = [];
  for (const [at, span] of timeline.spans.entries()) {
    if (span.first.timeMs > timeMs) continue;
    const log = advancing(timeline.segments, span.first.index);
    const steps = [span.first, ...log.filter(({ lastIndex }) => lastIndex <= span.lastIndex)];
    for (const [i, step] of steps.entries()) {
      const next = steps[i + 1] ?? timeline.spans[at + 1]?.first;
      const isWithin = lastMsOf(step) > timeMs;
      const isBeforeNext = next === undefined || firstMsOf(next) > timeMs;
      if (firstMsOf(step) > timeMs || !(isWithin || isBeforeNext)) continue;
      const lastIndex = lastIndexOf(step);
      const ownIndex = isWithin ? Math.max(startOf(step), span.first.index) : lastIndex;
      // Overlapping segments of two runs would yield the same place twice.
      const isSame = startOf(step) < (places.at(-1)?.lastIndex ?? 0);
      const sureIndex = isSame ? places.pop()!.sureIndex : ownIndex;
      places.push({ timeline, span, sureIndex, lastIndex });
    }
  }
  return places;
}

/**
 * The indexes at which a replay to `timeMs` could stop: for each run of entries stamped `timeMs` or
 * earlier, the last of them. The list has one index, unless a clock went back. Its first index is
 * `afterIndex` if the first stamped entry is later than `timeMs`. `entries` are those after
 * `afterIndex`, up to a place's `lastIndex`; entries without a timestamp are ignored.
 */
export function cutsAt(entries: readonly Entry[], afterIndex: number, timeMs: number): number[] {
  const cuts = [afterIndex];
  let isPast = false;
  for (const entry of entries) {
    const stampMs = isRequest(entry) ? entryTimeMs(entry.data) : 0;
    if (stampMs === 0) continue;
    if (stampMs <= timeMs) cuts[cuts.length - (isPast ? 0 : 1)] = entry.index;
    isPast = stampMs > timeMs;
  }
  return cuts;
}
