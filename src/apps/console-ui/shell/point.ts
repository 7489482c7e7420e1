/** Revisions and times as a person types them, in the browser's zone. */
import { getJson } from "./api.ts";

const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/**
 * Converts typed text to a revision or a time in UTC, so that a link means the same in every time
 * zone and on every day.
 */
export async function readPoint(text: string): Promise<string> {
  return (await getJson<{ point: string }>("/api/point", { text, zone })).point;
}
