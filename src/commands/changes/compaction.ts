import type { Point } from "../../common/points/index.ts";

/**
 * What to say if a compaction may have removed changes that were asked for. `timeOf` tells when the
 * compacted revision was written, or 0.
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
