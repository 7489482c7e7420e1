/** The moment that `restore` and `get` go to. */
import { EXIT, Exit, type FlagValues, stringFlag } from "../../../common/command-line/index.ts";
import { describeTime, PointError, parsePoint, type Zone } from "../../../common/points/index.ts";
import type { Entry } from "../../../wire/proto/index.ts";
import {
  planRestore,
  readEntries,
  type RestorePlan,
  type Target,
} from "../../../storage/archive/index.ts";
import {
  checkNextHasTime,
  entriesUntil,
  type Replay,
  ReplayError,
} from "../../../server/replay/index.ts";
import { openSnapshot, replaySegments, type Stop } from "./replaying.ts";
import type { Source } from "./source.ts";

export const MOMENT_FLAGS = {
  at: stringFlag("a revision, or a time such as 10:05, 15m ago or 2026-03-01 10:05", "latest"),
  timeline: stringFlag('the timeline, if several have that moment; see "backup list"'),
};

export interface Wish {
  readonly target: Target & { readonly zone?: Zone | undefined };
  readonly timeline: string | undefined;
}

export interface Moment {
  readonly timeline: string;
  readonly index: number;
  readonly revision: number;
  /** Of the last stamped entry, or else of the snapshot. Undefined if the revision is newer. */
  readonly timeMs: number | undefined;
  /** Revision, time and zone, for a sentence. */
  readonly text: string;
}

/** Throws `Exit`. */
export function wishOf({ at, timeline }: FlagValues<typeof MOMENT_FLAGS>): Wish {
  try {
    const target = at === "latest" ? { kind: "latest" as const } : parsePoint(at);
    return { target, timeline: timeline || undefined };
  } catch (error) {
    throw error instanceof PointError ? new Exit(EXIT.badArgs, error.message) : error;
  }
}

/**
 * Replays to the moment, in the file at `path` or in a temporary one, and closes it after `use`.
 * Warns where the moment is not quite the one that was asked for.
 */
export async function atMoment<T>(
  source: Source,
  { target, timeline, path }: Wish & { readonly path?: string },
  use: (replay: Replay, moment: Moment) => Promise<T>,
): Promise<T> {
  const plan = planRestore(source.catalog, target, timeline);
  const replay = await openSnapshot(source, plan.snapshot, path);
  try {
    await replaySegments(source, replay, plan.segments, stopOf(target, plan));
    const { index, revision } = replay;
    if (target.kind === "revision" && revision !== target.revision) {
      throw new ReplayError(`the replay ends at revision ${revision}, not ${target.revision}`);
    }
    if (target.kind === "time") {
      // Names file an entry without a stamp under the time of its arrival, which may be much later.
      const segments = plan.timeline.segments.filter((one) => one.lastIndex <= plan.span.lastIndex);
      await checkNextHasTime(readEntries(source.archive, segments, index));
    }
    const knownMs = replay.lastMs || plan.snapshot.timeMs;
    const timeMs = revision === replay.timedRevision ? knownMs : undefined;
    const known = describeTime(knownMs, target.zone);
    const when = `${timeMs === undefined ? "from after" : "as of"} ${known}`;
    const warning = warningOf(target, plan, replay);
    if (warning !== undefined) source.utl.err(`Warning: ${warning}\n`);
    const text = `revision ${revision}, ${when}`;
    return await use(replay, { timeline: plan.timeline.id, index, revision, timeMs, text });
  } finally {
    await replay.close();
  }
}

function stopOf(target: Target, { segments }: RestorePlan): Stop {
  if (target.kind === "revision") return { revision: target.revision };
  if (target.kind === "latest" || (segments.at(-1)?.latestMs ?? 0) <= target.timeMs) return {};
  return { cut: (entries: readonly Entry[]) => entriesUntil(entries, target.timeMs) };
}

function warningOf(target: Wish["target"], plan: RestorePlan, replay: Replay): string | undefined {
  if (target.kind !== "time") return undefined;
  const asked = describeTime(target.timeMs, target.zone);
  if (replay.highestMs > target.timeMs) {
    return `a clock went back over ${asked}: some of the changes before it carry a later time`;
  }
  if (!plan.isPastEnd) return undefined;
  const known = describeTime(plan.span.lastMs, target.zone);
  return `the backup knows no change between ${known} and ${asked}; if there was one, it is missing`;
}
