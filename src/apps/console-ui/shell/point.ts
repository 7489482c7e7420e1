/** Revisions and times as a person types them, in the browser's zone. */
import { getJson } from "./api.ts";

const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** A revision or a time in UTC, so that a link means the same in each zone and on each day. */
export async function readPoint(text: string): Promise<string> {
  return (await getJson<{ point: string }>("/api/point", { text, zone })).point;
}
