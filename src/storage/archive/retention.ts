/**
 * Retention names what to keep, and deletes the rest. Nothing that is kept needs anything of the
 * rest, so the deletion may stop at any point, and two processes may do it at once.
 */
import type { Archive } from "./archive.ts";
import type { Catalog } from "./catalog.ts";
import { type Piece, PREFIX } from "./names.ts";
import { lastIndexOf, lastMsOf, startOf, type Timeline } from "./timeline.ts";

export interface RetentionPolicy {
  /** Every moment of this time before `nowMs` stays restorable. */
  readonly keepMs: number;
  readonly nowMs: number;
}

/** No upload takes this long, so one that is older belongs to a process that was killed. */
const UPLOAD_MS_MAX = 24 * 3600 * 1000;

/** A time further ahead is from a wrong clock. In the window, it would stop retention until then. */
const AHEAD_MS_MAX = 24 * 3600 * 1000;

/** The objects that no kept moment needs. */
export function planRetention({ timelines }: Catalog, policy: RetentionPolicy): Piece[] {
  // The window ends at the newest object, so backups of a dead cluster do not age away.
  const cutoffMs = Math.min(policy.nowMs, timelines.at(-1)?.lastMs ?? 0) - policy.keepMs;
  const takenOverMs = timelines
    .flatMap(({ snapshots }) => snapshots.map(({ timeMs }) => timeMs))
    .reduce((newest, timeMs) => (timeMs <= cutoffMs ? Math.max(newest, timeMs) : newest), 0);
  // A timeline goes as a whole once a later one has a snapshot from before the window.
  const alive = timelines.filter(({ lastMs }) => lastMs >= takenOverMs);
  const kept = new Set(alive.flatMap((timeline) => keptOf(timeline, cutoffMs, policy.nowMs)));
  return [...new Set(timelines.flatMap(piecesOf))].filter((piece) => !kept.has(piece));
}

const piecesOf = ({ snapshots, segments }: Timeline): Piece[] => [...snapshots, ...segments];

/** The newest snapshot before the window, and all behind it. */
function keptOf(timeline: Timeline, cutoffMs: number, nowMs: number): Piece[] {
  const pieces = piecesOf(timeline);
  // Clocks jump and differ, so the window begins at the lowest index that has a time within it.
  const windowStart = pieces
    .filter((piece) => lastMsOf(piece) > cutoffMs && lastMsOf(piece) < nowMs + AHEAD_MS_MAX)
    .reduce((lowest, piece) => Math.min(lowest, startOf(piece)), Infinity);
  const base = timeline.snapshots.findLast(
    ({ index, timeMs }) => timeMs <= cutoffMs && index <= windowStart,
  );
  if (base === undefined) return pieces;
  // The segment that ends at the snapshot stays: the next run continues at its entry.
  return pieces.filter((piece) =>
    piece.kind === "snapshot" && piece.index === base.index
      ? piece.timeMs >= base.timeMs
      : lastIndexOf(piece) >= base.index,
  );
}

/** Deletes what `planRetention` names, and the remains of killed uploads. Returns the former. */
export async function prune(
  { store, signal }: Archive,
  catalog: Catalog,
  policy: RetentionPolicy,
): Promise<readonly Piece[]> {
  const expired = planRetention(catalog, policy);
  // Snapshots go first. Without them the old segments are no span, so no gap opens among them.
  for (const kind of ["snapshot", "segment"]) {
    const names = expired.filter((piece) => piece.kind === kind).map(({ name }) => name);
    await store.delete(names, signal);
  }
  await store.sweep(PREFIX, policy.nowMs - UPLOAD_MS_MAX, signal);
  return expired;
}
