import type { Point } from "../../common/points/index.ts";

/**
 * A note to print if a compaction may have removed changes after `since`; otherwise undefined.
 * `compacted` is the revision of the last compaction, or 0. `timeOf` gives the time at which that
 * revision was written, or 0 if the time is unknown.
 */
export async function compactionNote(
  since: Point | undefined,
  compacted: number,
  timeOf: () => Promise<number>,
): Promise<string | undefined> {
  if (compacted <= (since?.kind === "revision" ? since.revision : 0)) return undefined;
  if (since?.kind === "time" && ((await timeOf()) || Infinity) < since.timeMs) return undefined;
  return `Up to revision ${compacted}, a compaction has left only the last values.`;
}
