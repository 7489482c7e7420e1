import type { Catalog } from "../catalog.ts";
import { ArchiveError } from "../errors.ts";
import type { DataObject, Snapshot } from "../names.ts";
import { rivalsOf } from "./owners.ts";
import { endOf, type Place, placesOfRevision, placesOfTime } from "./places.ts";
import { type Route, routeTo } from "./route.ts";
import { olderCandidates } from "./succession.ts";
import { type Gap, isWhole, lastIndexOf, objectsOf, type Timeline } from "../timeline.ts";

export type Target =
  | { readonly kind: "latest" }
  | { readonly kind: "revision"; readonly revision: number }
  | { readonly kind: "time"; readonly timeMs: number };

export interface RestorePlan extends Place, Route {
  /**
   * The target time is later than `span.lastMs`, the last time that the backup knows in this span.
   * Either the cluster was idle since then, or its changes were not shipped.
   */
  readonly isPastEnd: boolean;
}

/** The target time occurs more than once in one timeline, because a clock went back. */
export class AmbiguousTime extends ArchiveError {
  /** One plan for each occurrence of the time, in order. A replay finds their exact revisions. */
  readonly plans: readonly RestorePlan[];
  /**
   * Whether the timeline begins at a later time, so that the target may also be before its start.
   */
  readonly mayBeEarlier: boolean;

  constructor(timeMs: number, plans: readonly RestorePlan[], mayBeEarlier: boolean) {
    const states = [...(mayBeEarlier ? ["from before the backup"] : []), ...plans.map(rangeText)];
    const what = `a clock went back over ${timeText(timeMs)}`;
    super("ambiguous", `${what}: it may be ${states.join(" or ")}, so name a revision`);
    this.plans = plans;
    this.mayBeEarlier = mayBeEarlier;
  }
}

/**
 * Chooses the objects for a restore. It prefers objects that pass `isUsable`, but uses the others
 * too if the target cannot be reached without them. It never picks among several timelines or
 * moments that fit the target, and never skips a gap. In these cases it throws an `ArchiveError`
 * that lists what can be restored.
 */
export function planRestore(
  catalog: Catalog,
  target: Target,
  timelineId?: string,
  isUsable: (object: DataObject) => boolean = () => true,
): RestorePlan {
  const timelines = catalog.timelines.filter(({ id }) => id === (timelineId ?? id));
  if (catalog.timelines.length === 0) {
    throw new ArchiveError("uncovered", `${catalog.url} has no backups`);
  }
  if (timelines.length === 0) {
    const what = `${catalog.url} has no timeline ${timelineId}`;
    throw new ArchiveError("uncovered", `${what}, but:${listOf(catalog.timelines)}`);
  }
  const mustChoose = timelineId === undefined;
  if (mustChoose && target.kind === "latest") checkOwner(catalog, timelines.at(-1)!, Infinity);
  const places = placesOf(timelines, target);
  if (places.length === 0) throw uncovered(catalog.url, timelines, target);
  const { timeline } = places.at(-1)!;
  if (mustChoose)
    checkOwner(catalog, timeline, target.kind === "time" ? target.timeMs : beganMs(timeline));
  const planOf = (place: Place): RestorePlan => planAt(place, target, isUsable);
  const plans = places.filter((place) => place.timeline === timeline).map(planOf);
  // Branches share the objects from before their fork.
  const lastOf = ({ segments, snapshot }: Route): DataObject => segments.at(-1) ?? snapshot;
  const isShared = (place: Place): boolean => plans.map(lastOf).includes(lastOf(planOf(place)));
  if (!places.every((place) => place.timeline === timeline || isShared(place))) {
    const all = [...new Set(places.map((place) => place.timeline))];
    throw ambiguous(`${all.length} timelines have ${targetText(target)}`, all);
  }
  if (target.kind !== "time") return plans[0]!;
  const mayBeEarlier = timeline.spans[0]!.first.timeMs > target.timeMs;
  if (plans.length > 1 || mayBeEarlier) throw new AmbiguousTime(target.timeMs, plans, mayBeEarlier);
  return plans[0]!;
}

const beganMs = ({ spans }: Timeline): number => spans[0]!.first.timeMs;

/**
 * Throws if the user may mean another cluster than that of `timeline`. One whose backups began
 * after `askedMs` does not count, so a moment from before a lost disk needs no question.
 */
function checkOwner(catalog: Catalog, timeline: Timeline, askedMs: number): void {
  const rivals = rivalsOf(catalog, timeline).filter((rival) => beganMs(rival) <= askedMs);
  if (rivals.length === 0) return;
  const what = `${catalog.url} has backups of unrelated clusters with the same id`;
  const why = "two servers share it, or one began empty";
  throw ambiguous(`${what}: ${why}`, [...rivals, timeline]);
}

function placesOf(timelines: readonly Timeline[], target: Target): Place[] {
  if (target.kind === "latest") return latestPlaces(timelines);
  if (target.kind === "revision") {
    return timelines.flatMap((timeline) => placesOfRevision(timeline, target.revision));
  }
  const { timeMs } = target;
  const begun = timelines.map((one) => placesOfTime(one, timeMs)).filter((own) => own.length > 0);
  const covering = begun.filter((own) => own.some(({ span }) => span.lastMs >= timeMs));
  if (covering.length > 0) return covering.flat();
  if (timeMs >= timelines.at(-1)!.lastMs) return latestPlaces(timelines);
  // If a timeline has only snapshots, the last one before the time is the best possible answer.
  const [last] = begun.toSorted((a, b) => b.at(-1)!.span.lastMs - a.at(-1)!.span.lastMs);
  return last?.[0]!.timeline.segments.length === 0 ? last : [];
}

/**
 * The end of the newest timeline, as a list of one; an empty list if no restore can reach that end.
 * Throws if "latest" could also mean another timeline.
 */
function latestPlaces(timelines: readonly Timeline[]): Place[] {
  const newest = timelines.at(-1)!;
  if (!isWhole(newest)) return [];
  // Branches that end in the same object count as one timeline.
  const endObjectOf = (one: Timeline): DataObject | undefined =>
    one.segments.at(-1) ?? one.snapshots[0];
  const older = olderCandidates(timelines, Date.now()).filter(
    ({ timeline }) => endObjectOf(timeline) !== endObjectOf(newest),
  );
  if (older.length === 0) return [endOf(newest, newest.spans.at(-1)!)];
  const all = [...older.map(({ timeline }) => timeline), newest];
  throw ambiguous(`${all.length} timelines have the latest state: ${older.at(-1)!.why}`, all);
}

function ambiguous(what: string, timelines: readonly Timeline[]): ArchiveError {
  return new ArchiveError("ambiguous", `${what}; choose one with --timeline:${listOf(timelines)}`);
}

function isAtOrBefore(snapshot: Snapshot, target: Target): boolean {
  if (target.kind === "revision") return snapshot.revision <= target.revision;
  return target.kind === "latest" || snapshot.timeMs <= target.timeMs;
}

function planAt(
  place: Place,
  target: Target,
  isUsable: (object: DataObject) => boolean,
): RestorePlan {
  const { timeline, span, lastIndex } = place;
  const all = { snapshots: startsOf(place, target), segments: timeline.segments };
  const usable = {
    snapshots: all.snapshots.filter(isUsable),
    segments: all.segments.filter(isUsable),
  };
  const route = routeTo(lastIndex, usable) ?? routeTo(lastIndex, all)!;
  return { ...place, ...route, isPastEnd: target.kind === "time" && target.timeMs > span.lastMs };
}

/** The snapshots at which a restore may begin. The best one comes last. */
function startsOf({ timeline, span, sureIndex, lastIndex }: Place, target: Target): Snapshot[] {
  const fitting = timeline.snapshots.filter(
    (one) => one.index >= span.first.index && isAtOrBefore(one, target),
  );
  if (target.kind !== "time") return fitting.filter(({ index }) => index <= span.lastIndex);
  // A snapshot between `sureIndex` and `lastIndex` is a second choice: only the writer's clock says
  // that it is before the target.
  const within = fitting.filter(({ index }) => index > sureIndex && index < lastIndex);
  return [...within, ...fitting.filter(({ index }) => index <= sureIndex)];
}

/** Describes the possible revisions of a place, as far as the object names show them. */
function rangeText({ timeline, sureIndex, lastIndex }: Place): string {
  const [from, to] = [sureIndex, lastIndex].map((index) =>
    objectsOf(timeline)
      .filter((object) => lastIndexOf(object) <= index)
      .reduce((most, { revision }) => Math.max(most, revision), 0),
  );
  return from === to ? `revision ${to}` : `a revision from ${from} to ${to}`;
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
  if (until === undefined)
    return `the snapshot that ends the gap from entry ${first} on is missing`;
  return `the entries ${first} to ${until.index} were never shipped, or their objects are gone`;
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
