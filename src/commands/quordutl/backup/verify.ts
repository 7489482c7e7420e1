import { EXIT, Exit, stringFlag } from "../../../common/command-line/index.ts";
import type { Entry } from "../../../wire/proto/index.ts";
import {
  advancing,
  gapText,
  type Segment,
  type Snapshot,
  type Timeline,
} from "../../../storage/archive/index.ts";
import { differences, type Fingerprint } from "../../../server/replay/index.ts";
import { defineSub } from "../define.ts";
import { openSnapshot, replaySegments } from "./replaying.ts";
import { reasonOf, SOURCE_FLAGS, type Source, withSource } from "./source.ts";

interface Finding {
  /** A gap is a stretch that was never stored: it is no damage. */
  readonly result: "ok" | "gap" | "failed";
  readonly text: string;
}

export const verify = defineSub({
  use: "verify <destination>",
  short: "Prove by replay that a backup can be restored",
  long: `
Loads each snapshot, and replays the log up to the next one. Both must then have
the same HashKV, leases, users, roles, alarms and members. The log behind the
last snapshot is replayed, too. The status is 1 if anything is damaged, missing
or different. Needs room for one database in TMPDIR.`,
  example: `
quordutl backup verify backups`,
  flags: { ...SOURCE_FLAGS, timeline: stringFlag("only this timeline") },
  run: async (invocation, flags) => {
    const { args, context: utl } = invocation;
    if (args.length !== 1) throw new Exit(EXIT.badArgs, "backup verify needs one destination");
    utl.requireFormat("simple", "json");
    await withSource(invocation, flags, async (source) => {
      const { timelines, url } = source.catalog;
      const chosen = timelines.filter(({ id }) => id === (flags.timeline || id));
      if (chosen.length === 0)
        throw new Exit(EXIT.error, `${url} has no timeline ${flags.timeline}`);
      const failures: string[] = [];
      for (const timeline of chosen) {
        for await (const { result, text } of examine(source, timeline)) {
          if (result === "failed") failures.push(text);
          utl.show({
            simple: (page) => page.line(`${result.padEnd(6)} timeline ${timeline.id}: ${text}`),
            json: () => ({ timeline: timeline.id, result, text }),
          });
        }
      }
      if (failures.length === 0) return;
      const more = failures.length > 1 ? ` (and ${failures.length - 1} more)` : "";
      throw new Exit(EXIT.error, `the backup could not be verified: ${failures[0]}${more}`);
    });
  },
});

/** Goes on after a failure, so that the user learns which snapshots are still good. */
async function* examine(source: Source, timeline: Timeline): AsyncIterable<Finding> {
  const { snapshots, segments, spans, gaps } = timeline;
  if (snapshots.length === 0) {
    yield { result: "failed", text: `the snapshot before ${segments[0]!.name} is missing` };
  }
  let replayed: Fingerprint | undefined;
  for (const [at, snapshot] of snapshots.entries()) {
    const span = spans.findLast(({ first }) => first.index <= snapshot.index)!;
    const next = snapshots[at + 1];
    const isLast = next === undefined || next.index > span.lastIndex;
    const lastIndex = isLast ? span.lastIndex : next.index;
    const expected = replayed;
    replayed = undefined;
    try {
      const end = yield* examineStretch(source, {
        snapshot,
        expected,
        segments,
        lastIndex,
        isLast,
      });
      replayed = end;
    } catch (error) {
      source.archive.signal?.throwIfAborted();
      yield { result: "failed", text: reasonOf(error) };
    }
    const gap = isLast && segments.length > 0 && gaps.find(({ after }) => after === span);
    if (gap)
      yield { result: gap.missingBefore || !gap.until ? "failed" : "gap", text: gapText(gap) };
  }
}

interface Stretch {
  readonly snapshot: Snapshot;
  /** What the replay from the snapshot before has led to. */
  readonly expected: Fingerprint | undefined;
  /** Those of the whole timeline. */
  readonly segments: readonly Segment[];
  readonly lastIndex: number;
  /** Whether no snapshot follows with which the end could be compared. */
  readonly isLast: boolean;
}

async function* examineStretch(
  source: Source,
  { snapshot, expected, segments, lastIndex, isLast }: Stretch,
): AsyncGenerator<Finding, Fingerprint | undefined> {
  const replay = await openSnapshot(source, snapshot);
  try {
    yield compare(snapshot, expected, await replay.fingerprint());
    if (lastIndex > snapshot.index) {
      const before = segments.filter(({ firstIndex }) => firstIndex <= lastIndex);
      const needed = advancing(before, snapshot.index);
      const end = needed.findIndex((segment) => segment.lastIndex >= lastIndex);
      const cut = (entries: readonly Entry[]) => entries.filter(({ index }) => index <= lastIndex);
      await replaySegments(source, replay, end < 0 ? needed : needed.slice(0, end + 1), { cut });
      const entries = `the entries ${snapshot.index + 1} to ${replay.index}`;
      yield { result: "ok", text: `${entries} replay to revision ${replay.revision}` };
    }
    return isLast ? undefined : await replay.fingerprint();
  } finally {
    await replay.close();
  }
}

function compare(
  snapshot: Snapshot,
  replayed: Fingerprint | undefined,
  stored: Fingerprint,
): Finding {
  const what = `the snapshot of revision ${snapshot.revision}`;
  const hash = `HashKV ${stored["HashKV"]}`;
  if (replayed === undefined) return { result: "ok", text: `${what} loads (${hash})` };
  const parts = differences({ replayed, stored }).join("; ");
  if (parts === "") return { result: "ok", text: `${what} equals the replay (${hash})` };
  return { result: "failed", text: `${snapshot.name} differs from the replay in ${parts}` };
}
