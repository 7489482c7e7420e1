import { Arena, EMPTY_BYTES, equalBytes } from "../../common/base/index.ts";
import {
  encodeInternalRequest,
  type Entry,
  isRequest,
  REQUEST,
  requestIn,
  withStamp,
} from "../../wire/proto/index.ts";
import type { Archive } from "./archive.ts";
import { ArchiveError } from "./errors.ts";
import type { Run, Segment } from "./names.ts";
import { readSegment } from "./segment.ts";
import type { Timeline } from "./timeline.ts";

/** Limits for prefetching. A request to S3 takes longer than the replay of a small segment. */
const AHEAD_SEGMENTS_MAX = 8;
const AHEAD_STORED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * The entries after `afterIndex`, each once and in order, in one checked batch for each segment.
 * `segments` are in the order of their first indexes, and may overlap. Fails with an `ArchiveError`
 * or a `StoreError` only when the reader reaches the segment that is missing or bad.
 */
export async function* readEntries(
  archive: Archive,
  segments: readonly Segment[],
  afterIndex: number,
): AsyncIterable<readonly Entry[]> {
  const needed = advancing(segments, afterIndex);
  const ahead: Promise<Entry[]>[] = [];
  let aheadBytes = 0;
  let last = afterIndex;
  for (const [at, segment] of needed.entries()) {
    if (segment.firstIndex > last + 1) {
      const what = `the entries ${last + 1} to ${segment.firstIndex - 1} are missing`;
      throw new ArchiveError("missing", `${what} before ${archive.store.url}/${segment.name}`);
    }
    for (const next of needed.slice(at + ahead.length, at + AHEAD_SEGMENTS_MAX)) {
      if (aheadBytes >= AHEAD_STORED_BYTES_MAX) break;
      aheadBytes += next.bytes;
      ahead.push(readSegment(archive, next));
      // A failure is thrown when the reader reaches this segment, or never if it stops earlier.
      ahead.at(-1)!.catch(() => {});
    }
    aheadBytes -= segment.bytes;
    yield (await ahead.shift()!).slice(last + 1 - segment.firstIndex);
    last = segment.lastIndex;
  }
}

/**
 * Returns the segments that end after `afterIndex` and also after every earlier segment of the
 * list. The other segments add no entry.
 */
export function advancing(segments: readonly Segment[], afterIndex: number): Segment[] {
  let last = afterIndex;
  return segments.filter(({ lastIndex }) => {
    const adds = lastIndex > last;
    if (adds) last = lastIndex;
    return adds;
  });
}

/** The end of a timeline's log. */
export interface LogTail {
  readonly run: Run;
  /**
   * The last entry that holds a request, and all entries after it. Entries without a request may be
   * equal in different logs, so they alone cannot identify a log.
   */
  readonly entries: readonly Entry[];
}

/**
 * Reads the end of a timeline's log. Returns undefined if the log has no request, or if no replay
 * from a snapshot can reach the end.
 */
export async function readLogTail(
  archive: Archive,
  timeline: Timeline,
): Promise<LogTail | undefined> {
  const span = timeline.spans.at(-1);
  if (span === undefined || span.lastIndex < timeline.lastIndex) return undefined;
  const segments = advancing(timeline.segments, span.first.index - 1);
  const tail: Entry[][] = [];
  let end = (segments.at(-1)?.lastIndex ?? 0) + 1;
  for (const segment of segments.toReversed()) {
    if (segment.lastIndex + 1 < end) return undefined;
    const entries = (await readSegment(archive, segment)).filter(({ index }) => index < end);
    const last = entries.findLastIndex(isRequest);
    tail.unshift(entries.slice(Math.max(0, last)));
    if (last >= 0) return { run: segments.at(-1)!.run, entries: tail.flat() };
    end = Math.min(end, segment.firstIndex);
  }
  return undefined;
}

export function isSameEntry(a: Entry, b: Entry): boolean {
  return (
    a.index === b.index && a.term === b.term && a.type === b.type && equalBytes(a.data, b.data)
  );
}

/**
 * The entry with only the id and the time of its request, which are enough to recognize a log. The
 * result is a valid request that changes nothing. A checksum of the content is not kept, since it
 * would let a reader test guesses of a secret. A request of the v2 API becomes an empty entry.
 */
export function withoutContent(entry: Entry): Entry {
  if (!isRequest(entry)) return entry;
  const request = requestIn(entry.data);
  if (request === undefined) return { ...entry, data: EMPTY_BYTES };
  const arena = new Arena(0);
  const data = encodeInternalRequest(arena, REQUEST.authStatus, EMPTY_BYTES, request);
  return { ...entry, data: withStamp(arena, data, request.timeMs) };
}
