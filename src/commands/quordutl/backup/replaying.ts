/**
 * Feeds the objects of a backup to a `Replay`, and checks that each has the index and the revision
 * that its name states.
 */
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DamageError } from "../../../common/base/index.ts";
import type { Entry } from "../../../wire/proto/index.ts";
import { BoltError } from "../../../storage/bolt/index.ts";
import {
  advancing,
  ArchiveError,
  type DataObject,
  readEntries,
  readSnapshot,
  type Segment,
  type Snapshot,
} from "../../../storage/archive/index.ts";
import { Replay, ReplayError } from "../../../server/replay/index.ts";
import type { Source } from "./source.ts";

/** Loads a snapshot into the file at `path`, or into a temporary one. The caller closes it. */
export async function openSnapshot(
  { utl, archive }: Source,
  snapshot: Snapshot,
  path?: string,
): Promise<Replay> {
  const { settings, file } = await readSnapshot(archive, snapshot);
  const progress = utl.longProgress(`loading the snapshot of revision ${snapshot.revision}`);
  async function* counted(): AsyncIterable<Uint8Array> {
    let bytes = 0;
    for await (const chunk of file) {
      archive.signal?.throwIfAborted();
      progress.update((bytes += chunk.length));
      yield chunk;
    }
  }
  try {
    const replay = await Replay.open(counted(), {
      path: path ?? join(tmpdir(), `quord-replay-${randomUUID()}`),
      isTemporary: path === undefined,
      settings,
      signal: archive.signal,
    });
    if (replay.index === snapshot.index && replay.revision === snapshot.revision) return replay;
    await replay.close();
    throw new ReplayError(`it has entry ${replay.index} and revision ${replay.revision}`);
  } catch (error) {
    // The member's own file may have been damaged when the snapshot was taken.
    const isDamaged = error instanceof BoltError || error instanceof DamageError;
    const cause = isDamaged ? new ReplayError(error.message) : error;
    throw named(cause, archive.store.url, snapshot);
  } finally {
    progress.clear();
  }
}

export interface Stop {
  readonly revision?: number;
  /** Gets the new entries of the last segment, and returns those to apply. */
  readonly cut?: (entries: readonly Entry[]) => readonly Entry[];
}

/** Applies the segments, each of which must have entries beyond the end of the previous one. */
export async function replaySegments(
  { utl, archive }: Source,
  replay: Replay,
  segments: readonly Segment[],
  { revision = Infinity, cut = (entries) => entries }: Stop = {},
): Promise<void> {
  const last = segments.at(-1);
  if (last === undefined || replay.revision >= revision) return;
  const first = replay.index;
  const progress = utl.longProgress("replaying entries", last.lastIndex - first, String);
  let at = 0;
  try {
    for await (const entries of readEntries(archive, segments, first)) {
      const segment = segments[at]!;
      await replay.apply(segment === last ? cut(entries) : entries, revision);
      if (replay.index === segment.lastIndex && replay.revision < segment.revision) {
        const member = `the member had revision ${segment.revision}`;
        throw new ReplayError(`its replay ends at revision ${replay.revision}, but ${member}`);
      }
      if (replay.revision >= revision) return;
      progress.update(replay.index - first);
      at++;
    }
  } catch (error) {
    throw named(error, archive.store.url, segments[at] ?? last);
  } finally {
    progress.clear();
  }
}

/** Applies the entries up to `lastIndex`. `segments` may overlap, and go further. */
export function replayToIndex(
  source: Source,
  replay: Replay,
  segments: readonly Segment[],
  lastIndex: number,
): Promise<void> {
  const needed = advancing(segments, replay.index);
  const end = needed.findIndex((segment) => segment.lastIndex >= lastIndex);
  const cut = (entries: readonly Entry[]) => entries.filter(({ index }) => index <= lastIndex);
  const used = replay.index < lastIndex ? needed.slice(0, end + 1) : [];
  return replaySegments(source, replay, used, { cut });
}

function named(error: unknown, url: string, object: DataObject): unknown {
  if (!(error instanceof ReplayError)) return error;
  return new ArchiveError("damaged", `${url}/${object.name}: ${error.message}`, object);
}
