/**
 * Retention selects the objects to keep and deletes the rest. No kept object depends on a deleted
 * one, so the deletion may stop at any point, and two processes may delete at once.
 *
 * A snapshot replaces the objects before it only if all clocks agree that it is old: the leader's
 * and the writer's (in the object names), the caller's, and the store's (in its modification
 * times). These may all be one clock. A jump of that clock looks like a pause between two objects,
 * so the window is extended by the longest pause.
 */
import type { Catalog } from "../catalog.ts";
import type { DataObject, Snapshot } from "../names.ts";
import { routeTo } from "./route.ts";
import { beganEmpty, CLOCK_ERROR_MS_MAX } from "./succession.ts";
import { lastIndexOf, lastMsOf, objectsOf, startOf, type Timeline } from "../timeline.ts";

export interface RetentionPolicy {
  /** Every moment in the last `keepMs` before `nowMs` stays restorable. */
  readonly keepMs: number;
  readonly nowMs: number;
  /** The id of the timeline that the caller writes. It is never deleted as a whole, however old. */
  readonly timeline?: string | undefined;
}

/**
 * A time further in the future than this comes from a wrong clock, and is ignored. Otherwise its
 * object would stop retention until that time.
 */
const AHEAD_MS_MAX = 24 * 3600 * 1000;

/** The start of the retention window, by the times in object names and by the store's own times. */
interface Cutoff {
  readonly namedMs: number;
  readonly storedMs: number;
}

/** The objects that no kept moment needs. */
export function planRetention({ timelines }: Catalog, policy: RetentionPolicy): DataObject[] {
  const objects = [...new Set(timelines.flatMap(objectsOf))];
  // The window ends at the newest object, so the backups of a dead cluster never expire.
  const endMs = Math.min(policy.nowMs, timelines.at(-1)?.lastMs ?? 0);
  const storedEndMs = objects.reduce((most, { storedMs = 0 }) => Math.max(most, storedMs), 0);
  const cutoff = {
    namedMs: windowStartMs(objects, endMs, policy.keepMs),
    storedMs: storedEndMs - policy.keepMs,
  };
  const alive = timelines.filter(
    (one) => one.id === policy.timeline || !isReplaced(one, timelines, cutoff),
  );
  const kept = new Set(alive.flatMap((timeline) => keptOf(timeline, cutoff, policy.nowMs)));
  return objects.filter((object) => !kept.has(object));
}

/**
 * The start of the window: `keepMs` before `endMs`, extended by the longest pause between objects
 * in the window.
 */
function windowStartMs(objects: readonly DataObject[], endMs: number, keepMs: number): number {
  const times = Float64Array.from(objects, lastMsOf).toSorted();
  let [laterMs, pauseMs] = [endMs, 0];
  for (let at = times.length - 1; at >= 0 && laterMs > endMs - keepMs - pauseMs; at--) {
    const stepMs = laterMs - times[at]!;
    if (stepMs > CLOCK_ERROR_MS_MAX) pauseMs = Math.max(pauseMs, stepMs);
    laterMs = Math.min(laterMs, times[at]!);
  }
  return endMs - keepMs - pauseMs;
}

function isOld(object: DataObject, cutoff: Cutoff): boolean {
  return lastMsOf(object) <= cutoff.namedMs && (object.storedMs ?? -Infinity) <= cutoff.storedMs;
}

/** Whether the object is not empty. A listing cannot show any other kind of damage. */
const hasBytes = ({ bytes }: DataObject): boolean => bytes > 0;

/**
 * Whether the objects before this snapshot may be deleted: the snapshot is not empty, and is older
 * than the retention window.
 */
function mayReplace(snapshot: Snapshot, cutoff: Cutoff): boolean {
  return hasBytes(snapshot) && isOld(snapshot, cutoff);
}

/**
 * Whether the whole timeline may be deleted. All its objects must be older than the window. Also,
 * another timeline must have a later snapshot that is older than the window too, must be restorable
 * to its end, and must not come from a cluster that began empty.
 */
function isReplaced(timeline: Timeline, all: readonly Timeline[], cutoff: Cutoff): boolean {
  const isLater = (one: Snapshot): boolean =>
    one.timeMs > timeline.lastMs && mayReplace(one, cutoff);
  return (
    objectsOf(timeline).every((object) => isOld(object, cutoff)) &&
    all.some((one) => one.snapshots.some(isLater) && canRestore(one) && !beganEmpty(one, timeline))
  );
}

/** Whether objects that are not empty lead to the last entry of the timeline. */
function canRestore({ snapshots, segments, lastIndex }: Timeline): boolean {
  const usable = { snapshots: snapshots.filter(hasBytes), segments: segments.filter(hasBytes) };
  return routeTo(lastIndex, usable) !== undefined;
}

/**
 * The objects to keep: the newest snapshot before the window, and everything after it. All objects
 * are kept if the timeline has no such snapshot that is not empty.
 */
function keptOf(timeline: Timeline, cutoff: Cutoff, nowMs: number): DataObject[] {
  const objects = objectsOf(timeline);
  // Clocks jump and differ, so the window begins at the lowest index whose time lies in the window.
  const windowStart = objects
    .filter(
      (object) => lastMsOf(object) > cutoff.namedMs && lastMsOf(object) < nowMs + AHEAD_MS_MAX,
    )
    .reduce((lowest, object) => Math.min(lowest, startOf(object)), Infinity);
  const base = timeline.snapshots.findLast(
    (one) => mayReplace(one, cutoff) && one.index <= windowStart,
  );
  if (base === undefined) return objects;
  // The segment that ends at the snapshot is kept: the next run continues from its last entry.
  return objects.filter((object) =>
    object.kind === "snapshot" && object.index === base.index
      ? object.timeMs >= base.timeMs
      : lastIndexOf(object) >= base.index,
  );
}
