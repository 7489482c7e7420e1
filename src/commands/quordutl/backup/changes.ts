/**
 * The changes of a range in a backup, newest first. The snapshots are visited from the newest to
 * the oldest. For each, the log after it is replayed, and the changes are collected in a file,
 * which is then read backwards. If no log leads up to a snapshot, the changes come from the history
 * inside that snapshot, as far as compactions have left it.
 */
import { EMPTY_BYTES, readableKey } from "../../../common/base/index.ts";
import { formatTime, shownZone } from "../../../common/points/index.ts";
import type { api, Init } from "../../../wire/proto/index.ts";
import { changedKeys } from "../../../client/history/index.ts";
import { ChangeFile } from "../../../client/transfer/index.ts";
import {
  ArchiveError,
  gapText,
  type Segment,
  type Snapshot,
  type Timeline,
} from "../../../storage/archive/index.ts";
import type { Replay } from "../../../server/replay/index.ts";
import { compactionNote, type HistoryQuery } from "../../changes/index.ts";
import { openSnapshot, replayToIndex } from "./replaying.ts";
import type { Source } from "./source.ts";

export type Finding =
  | { readonly kind: "change"; readonly change: api.Change }
  /** A note says what the backup cannot know. A failure is an object that cannot be read. */
  | { readonly kind: "note" | "failure"; readonly text: string };

type Findings<T = void> = AsyncGenerator<Finding, T>;

/** The most keys that are named as having vanished in one gap. Further ones are only counted. */
const NAMED_KEYS_MAX = 20;

/** A snapshot, and the log from it up to `next`, the later snapshot that was visited before it. */
interface LogRange {
  readonly timeline: Timeline;
  readonly snapshot: Snapshot;
  /** The segments of the log up to `lastIndex`. They may overlap, and go beyond that index. */
  readonly segments: readonly Segment[];
  readonly lastIndex: number;
  readonly next: Snapshot | undefined;
}

/** How far the replay of a log range has come. */
interface Reached {
  readonly revision: number;
  /**
   * The latest time of the replayed timeline if the log range ends that timeline, and otherwise
   * Infinity. A change with a later time belongs to another timeline, even if its revision is not
   * above `revision`.
   */
  readonly timeMs: number;
  /** The replay at the end of the log range; undefined if it failed before that. */
  readonly replay: Replay | undefined;
}

/**
 * Yields the changes that `query` asks for, newest first, mixed with notes and failures.
 * `timelines` must be in the order of the catalog, oldest first. `query.limit` is ignored: the
 * caller applies it.
 */
export async function* changesIn(
  source: Source,
  timelines: readonly Timeline[],
  query: HistoryQuery,
): Findings {
  /** All changes after this snapshot have been listed. */
  let next: Snapshot | undefined;
  for (const timeline of timelines.toReversed()) {
    // Where two timelines overlap, the same revision may or may not be the same change. So the
    // later timeline's snapshot lists its own history too.
    if (next !== undefined && next.revision < timeline.lastRevision) {
      yield* changesInSnapshot(source, next, query);
      next = undefined;
    }
    for (const snapshot of timeline.snapshots.toReversed()) {
      const logRange = logRangeOf(timeline, snapshot, next);
      // This snapshot is skipped if a later one has the same state, as after a change of the
      // encryption key.
      if (!isLast(logRange) && snapshot.index === next!.index) continue;
      if (!isAskedFor(logRange, query) || (yield* listLogRange(source, logRange, query))) {
        next = snapshot;
      }
    }
    if (timeline.snapshots.length === 0) {
      const text = `the snapshot before ${timeline.segments[0]!.name} is missing`;
      yield { kind: "failure", text };
    }
  }
  if (next !== undefined) yield* changesInSnapshot(source, next, query);
}

function logRangeOf(timeline: Timeline, snapshot: Snapshot, next: Snapshot | undefined): LogRange {
  const span = timeline.spans.findLast(({ first }) => first.index <= snapshot.index)!;
  const lastIndex = Math.min(span.lastIndex, isLast({ timeline, next }) ? Infinity : next!.index);
  const segments = timeline.segments.filter(
    (segment) => segment.lastIndex > snapshot.index && segment.firstIndex <= lastIndex,
  );
  return { timeline, snapshot, segments, lastIndex, next };
}

/** Whether the log range ends its timeline. */
function isLast({ timeline, next }: Pick<LogRange, "timeline" | "next">): boolean {
  return next === undefined || !timeline.snapshots.includes(next);
}

/**
 * Whether a log range may have changes between `since` and `until`. Only the names of the objects
 * are used, so log ranges outside that period are never downloaded.
 */
function isAskedFor(
  { snapshot, segments, next }: LogRange,
  { since, until }: HistoryQuery,
): boolean {
  const isLateEnough =
    since?.kind === "time"
      ? segments.some(({ latestMs }) => latestMs >= since.timeMs) ||
        (next?.timeMs ?? Infinity) >= since.timeMs
      : (next?.revision ?? Infinity) > (since?.revision ?? 0);
  const isEarlyEnough =
    until?.kind === "time"
      ? segments.some(({ earliestMs }) => earliestMs <= until.timeMs) ||
        snapshot.timeMs <= until.timeMs
      : snapshot.revision < (until?.revision ?? Infinity);
  return isLateEnough && isEarlyEnough;
}

/** Whether the replay has passed the end of what is asked for. */
function isBeyond({ revision, lastMs }: Replay, { until }: HistoryQuery): boolean {
  return until?.kind === "time" ? lastMs > until.timeMs : revision >= (until?.revision ?? Infinity);
}

/**
 * Yields the changes of a log range. Returns false if its snapshot cannot be read; the log from
 * the previous snapshot may then cover this log range too.
 */
async function* listLogRange(
  source: Source,
  logRange: LogRange,
  query: HistoryQuery,
): Findings<boolean> {
  const { timeline, snapshot, segments, lastIndex, next } = logRange;
  const replay = yield* attempt(() => openSnapshot(source, snapshot));
  if (replay === undefined) return false;
  const file = new ChangeFile();
  try {
    replay.follow(query.range, async (change) => {
      if (isWanted(change, query)) await file.add(shaped(change, query));
    });
    const whole = yield* attempt(() =>
      replayToIndex(source, replay, segments, lastIndex).then(() => replay),
    );
    const { revision } = replay;
    const endsTimeline = isLast(logRange);
    const timeMs = endsTimeline ? Math.max(timeline.lastMs, replay.highestMs) : Infinity;
    const reached = { revision, timeMs, replay: whole };
    const fallsShort = endsTimeline || (revision < next!.revision && !isBeyond(replay, query));
    const hasHole =
      fallsShort && next !== undefined && (yield* changesInSnapshot(source, next, query, reached));
    if (endsTimeline || hasHole) {
      const isAtEnd = endsTimeline && whole?.index === timeline.lastIndex;
      const what = isAtEnd ? `Timeline ${timeline.id} ends with` : "No log follows";
      const known = formatTime(replay.lastMs || snapshot.timeMs, shownZone());
      yield note(`${what} revision ${revision}, as of ${known}.`);
    }
    const gap = timeline.gaps.find(({ after }) => after.lastIndex === lastIndex);
    if (fallsShort && gap !== undefined && (gap.missingBefore || !gap.until)) {
      yield { kind: "failure", text: gapText(gap) };
    }
    for await (const change of file.backwards()) yield { kind: "change", change };
    return true;
  } finally {
    await Promise.all([replay.close(), file.close()]);
  }
}

/**
 * Yields the changes in a snapshot's own history that come after `reached`, the point where the
 * replay of the earlier log range ended. If a compaction may have removed changes after both that
 * point and `query.since`, it yields a note and returns true. If `reached` has a replay, it then
 * also yields the deletions between that replay and the snapshot.
 */
async function* changesInSnapshot(
  source: Source,
  snapshot: Snapshot,
  query: HistoryQuery,
  reached?: Reached,
): Findings<boolean> {
  const { range, since } = query;
  const afterRevision = since?.kind === "revision" ? since.revision : 0;
  if (snapshot.revision <= Math.max(1, afterRevision)) return false;
  if (since?.kind === "time" && snapshot.timeMs < since.timeMs) return false;
  const replay = yield* attempt(() => openSnapshot(source, snapshot));
  if (replay === undefined) return false;
  try {
    const { revision = 0, timeMs = Infinity } = reached ?? {};
    const floor = Math.max(afterRevision, timeMs === Infinity ? revision : 0);
    for await (const change of replay.changesAfter(floor, range)) {
      const isNew = change.kv.modRevision > revision || change.timeMs > timeMs;
      if (isNew && isWanted(change, query)) yield { kind: "change", change: shaped(change, query) };
    }
    const compacted = replay.compactedRevision;
    if (compacted <= revision) return false;
    const text = await compactionNote(since, compacted, () => replay.timeOf(compacted));
    if (text === undefined) return false;
    yield note(text);
    if (reached?.replay !== undefined) yield* deletedBetween(reached.replay, replay, query);
    return true;
  } finally {
    await replay.close();
  }
}

/** Yields notes on the keys that `earlier` has, and that were gone when `later` was compacted. */
async function* deletedBetween(earlier: Replay, later: Replay, { range }: HistoryQuery): Findings {
  const [from, to] = [earlier.revision, later.compactedRevision];
  const read = (request: Init<api.RangeRequest>) =>
    (request.revision === from ? earlier : later).range(request);
  const when = `between revisions ${from} and ${to}; the backup cannot know when, or by whom`;
  let count = 0;
  for await (const { before, after } of changedKeys({ read, range, from, to })) {
    if (after !== undefined) continue;
    if (++count === 1) yield note(`These keys vanished ${when}:`);
    if (count <= NAMED_KEYS_MAX) yield note(`  ${readableKey(before!.key)}`);
  }
  if (count > NAMED_KEYS_MAX) yield note(`  and ${count - NAMED_KEYS_MAX} more`);
}

/**
 * Whether a change passes `--since`, `--until` and `--by`. A change without a time passes the
 * filters on time and author, because it might match them.
 */
function isWanted(change: api.Change, { since, until, author }: HistoryQuery): boolean {
  const [revision, timeMs] = [change.kv.modRevision, change.timeMs];
  if (author && timeMs > 0 && change.author !== author) return false;
  if (since?.kind === "revision" && revision <= since.revision) return false;
  if (until?.kind === "revision" && revision > until.revision) return false;
  if (since?.kind === "time" && timeMs > 0 && timeMs < since.timeMs) return false;
  return until?.kind !== "time" || timeMs <= until.timeMs;
}

function shaped(change: api.Change, { keysOnly }: HistoryQuery): api.Change {
  if (!keysOnly) return change;
  const bare = (pair: api.KeyValue) => ({ ...pair, value: EMPTY_BYTES });
  return { ...change, kv: bare(change.kv), prevKv: change.prevKv && bare(change.prevKv) };
}

/**
 * Runs `work`. If an object of the backup is at fault, yields a failure and returns undefined. A
 * failure of the object store or of the disk is thrown, and ends the list.
 */
async function* attempt<T>(work: () => Promise<T>): Findings<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error;
    yield { kind: "failure", text: error.message };
    return undefined;
  }
}

const note = (text: string): Finding => ({ kind: "note", text });
