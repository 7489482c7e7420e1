import type { api } from "../../../wire/proto/index.ts";
import type { NextResponse } from "./side.ts";

/** The memory that a decoded response or event takes, in addition to keys and values. */
const OBJECT_BYTES = 512;

/**
 * Reads a watch before its responses are needed. A comparison over a slow link takes long, and a
 * compaction would end a watch that was left unread for that time. At `bytesMax` the reading
 * pauses, and further changes wait at the source. A failure comes after the earlier responses.
 */
export function readAhead(next: NextResponse, bytesMax: number): NextResponse {
  const queue: Promise<api.WatchResponse>[] = [];
  let bytes = 0;
  let isPaused = false;
  const read = (): void => {
    isPaused = bytes >= bytesMax;
    if (isPaused) return;
    const reading = next().then((response) => {
      bytes += bytesOf(response);
      if (response.compactRevision === 0) read();
      return response;
    });
    // A failure is thrown when its turn comes, and must not count as unhandled until then.
    reading.catch(() => {});
    queue.push(reading);
  };
  read();
  return async () => {
    const response = await queue.shift()!;
    bytes -= bytesOf(response);
    if (isPaused) read();
    return response;
  };
}

function bytesOf({ events }: api.WatchResponse): number {
  const pairs = events.flatMap(({ kv, prevKv }) => (prevKv === undefined ? [kv] : [kv, prevKv]));
  return pairs.reduce(
    (sum, { key, value }) => sum + key.length + value.length + OBJECT_BYTES,
    OBJECT_BYTES,
  );
}
