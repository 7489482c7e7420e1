import type { Catalog } from "./catalog.ts";
import { advancing } from "./entries.ts";
import { ArchiveError } from "./errors.ts";
import type { Segment, Snapshot } from "./names.ts";
import type { Gap, Span, Timeline } from "./timeline.ts";

export type Target =
  | { readonly kind: "latest" }
  | { readonly kind: "revision"; readonly revision: number }
  | { readonly kind: "time"; readonly timeMs: number };

export interface RestorePlan {
  readonly timeline: Timeline;
  readonly snapshot: Snapshot;
  /** For `readEntries`, behind the snapshot's index. The last ones may go beyond the target. */
  readonly segments: readonly Segment[];
  /**
   * The time asked for is later than the last thing that the backup knows there, which is from
   * `span.lastMs`. Either the cluster was idle since, or its changes were not shipped.
   */
  readonly isPastEnd: boolean;
  readonly span: Span;
}

/** Clocks that work differ by less. */
const CLOCK_ERROR_MS_MAX = 60_000;

interface Place {
  readonly timeline: Timeline;
  readonly span: Span;
}

/**
 * Chooses the objects for a restore. Never chooses between timelines that both cover the target,
 * and never steps over a gap: throws an `ArchiveError` that says what there is instead.
 */
export function planRestore(catalog: Catalog, target: Target, timelineId?: string): RestorePlan {
  const timelines = catalog.timelines.filter(({ id }) => id === (timelineId ?? id));
  if (catalog.timelines.length === 0) {
    throw new ArchiveError("uncovered", `${catalog.url} has no backups`);
  }
  if (timelines.length === 0) {
    const what = `${catalog.url} has no timeline ${timelineId}`;
    throw new ArchiveError("uncovered", `${what}, but:${listOf(catalog.timelines)}`);
  }
  const plans = placesOf(timelines, target).map((place) => planAt(place, target));
  // Branches share the objects from before their fork.
  const ends = new Set(plans.map((plan) => plan.segments.at(-1) ?? plan.snapshot));
  if (ends.size === 1) return plans.at(-1)!;
  if (ends.size === 0) throw uncovered(catalog.url, timelines, target);
  const what = `${plans.length} timelines have ${targetText(target)}`;
  const list = listOf(plans.map(({ timeline }) => timeline));
  throw new ArchiveError("ambiguous", `${what}; choose one with --timeline:${list}`);
}

/** At most one place in each timeline. */
function placesOf(timelines: readonly Timeline[], target: Target): Place[] {
  if (target.kind === "latest") return latestPlaces(timelines);
  const begun = timelines.flatMap((timeline) => {
    const span = timeline.spans.findLast(({ first }) => isAtOrBefore(first, target));
    return span === undefined ? [] : [{ timeline, span }];
  });
  if (target.kind === "revision") {
    return begun.filter(({ span }) => span.lastRevision >= target.revision);
  }
  const covering = begun.filter(({ span }) => span.lastMs >= target.timeMs);
  if (covering.length > 0) return covering;
  if (target.timeMs >= timelines.at(-1)!.lastMs) return latestPlaces(timelines);
  // Where there are only snapshots, the last one before the time is all that anybody can expect.
  const hasLog = timelines.some(({ segments }) => segments.length > 0);
  return hasLog ? [] : begun.toSorted((a, b) => a.span.lastMs - b.span.lastMs).slice(-1);
}

/** The end of the newest timeline, and of those that were still written after its last snapshot. */
function latestPlaces(timelines: readonly Timeline[]): Place[] {
  const endOf = (timeline: Timeline): Place[] => {
    const span = timeline.spans.at(-1);
    return span?.lastIndex === timeline.lastIndex ? [{ timeline, span }] : [];
  };
  const newest = timelines.at(-1)!;
  if (endOf(newest).length === 0) return [];
  const { timeMs } = newest.snapshots.at(-1)!;
  // A time in the future does not show that the other timelines are older.
  const sinceMs = timeMs > Date.now() + CLOCK_ERROR_MS_MAX ? 0 : timeMs;
  return timelines.filter((one) => one === newest || one.lastMs > sinceMs).flatMap(endOf);
}

function isAtOrBefore(snapshot: Snapshot, target: Target): boolean {
  if (target.kind === "revision") return snapshot.revision <= target.revision;
  return target.kind === "latest" || snapshot.timeMs <= target.timeMs;
}

function planAt({ timeline, span }: Place, target: Target): RestorePlan {
  const snapshot = timeline.snapshots.findLast(
    (one) => one.index <= span.lastIndex && isAtOrBefore(one, target),
  )!;
  const within = timeline.segments.filter(({ lastIndex }) => lastIndex <= span.lastIndex);
  const segments = advancing(within, snapshot.index);
  const isPastEnd = target.kind === "time" && target.timeMs > span.lastMs;
  return { timeline, span, snapshot, segments: upTo(segments, target), isPastEnd };
}

function upTo(segments: readonly Segment[], target: Target): readonly Segment[] {
  if (target.kind === "latest") return segments;
  if (target.kind === "time") {
    return segments.slice(0, segments.findLastIndex((one) => one.earliestMs <= target.timeMs) + 1);
  }
  const beyond = segments.findIndex(({ revision }) => revision > target.revision);
  return beyond < 0 ? segments : segments.slice(0, beyond + 1);
}

function uncovered(url: string, timelines: readonly Timeline[], target: Target): ArchiveError {
  const refusal = `cannot restore ${targetText(target)} from ${url}`;
  const others = `; these can be restored:${listOf(timelines)}`;
  const gap = timelines.flatMap(({ gaps }) => gaps).findLast((one) => isInGap(one, target));
  const newest = timelines.at(-1)!;
  if (newest.snapshots.length === 0) {
    const what = `the snapshot before ${newest.segments[0]!.name} is missing`;
    return new ArchiveError("missing", `${refusal}: ${what}${others}`);
  }
  if (gap === undefined) return new ArchiveError("uncovered", refusal + others);
  const problem = gap.missingBefore === undefined ? "uncovered" : "missing";
  return new ArchiveError(problem, `${refusal}: ${gapText(gap)}${others}`);
}

function isInGap({ after, until }: Gap, target: Target): boolean {
  if (until !== undefined && isAtOrBefore(until, target)) return false;
  return isAtOrBefore(after.first, target);
}

/** Why the entries of a gap cannot be replayed, as a sentence for users. */
export function gapText({ after, until, missingBefore }: Gap): string {
  const first = after.lastIndex + 1;
  if (missingBefore !== undefined) {
    const entries = `the entries ${first} to ${missingBefore.firstIndex - 1}`;
    return `the object with ${entries} is missing before ${missingBefore.name}`;
  }
  return until === undefined
    ? `the snapshot that ends the gap from entry ${first} on is missing`
    : `the entries ${first} to ${until.index} were never shipped`;
}

const timeText = (ms: number): string => new Date(ms).toJSON() ?? `${ms} ms`;

function targetText(target: Target): string {
  if (target.kind === "latest") return "the latest state";
  return target.kind === "time" ? timeText(target.timeMs) : `revision ${target.revision}`;
}

const LISTED_SPANS_MAX = 20;

function listOf(timelines: readonly Timeline[]): string {
  const lines = timelines.flatMap(({ id, spans }) =>
    spans.map(({ first, lastRevision, lastMs }) => {
      const times = `${timeText(first.timeMs)} to ${timeText(lastMs)}`;
      return `\n  timeline ${id}: revisions ${first.revision} to ${lastRevision}, ${times}`;
    }),
  );
  const more = lines.length - LISTED_SPANS_MAX;
  const head = more > 0 ? `\n  (${more} older ones)` : "";
  return head + lines.slice(-LISTED_SPANS_MAX).join("") || " none";
}
