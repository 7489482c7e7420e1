import { bytesToText, EMPTY_BYTES } from "../../../common/base/index.ts";
import { findZone, namedZone, PointError, parsePoint } from "../../../common/points/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import type { ApiRequest } from "./request.ts";

/**
 * Parses a revision or a time that the user has typed, as quordctl would, but in the browser's time
 * zone. Answers with a revision, or with a time in UTC: `/v1/` takes both, and a link with either
 * means the same to everybody.
 */
export async function readPoint({ query }: ApiRequest): Promise<{ point: string }> {
  const [text, zone] = ["text", "zone"].map((name) =>
    bytesToText(query.bytes(name) ?? EMPTY_BYTES),
  );
  const zoneOf = (name: string | undefined) => {
    const found = name === undefined ? namedZone(zone!) : findZone(name);
    if (found !== undefined) return found;
    throw new PointError("the zone of your browser is unknown: add an offset such as +01:00");
  };
  try {
    const point = parsePoint(text!, { zoneOf });
    const isTime = point.kind === "time";
    return { point: isTime ? new Date(point.timeMs).toISOString() : String(point.revision) };
  } catch (error) {
    throw error instanceof PointError ? new Problem(400, error.message) : error;
  }
}
