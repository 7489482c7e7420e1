import { realpathSync } from "node:fs";
import { quoteText } from "../base/index.ts";

/** The error for a text that is not a valid revision, time or zone. The message is for the user. */
export class PointError extends Error {}

export interface Zone {
  /** As in `Europe/Berlin`. A zone that is only an offset has none. */
  readonly name: string | undefined;
  /** How far the zone's clocks are ahead of UTC at a time, in milliseconds. */
  offsetMsAt(timeMs: number): number;
}

export const UTC: Zone = { name: "UTC", offsetMsAt: () => 0 };

/** The zone of `Z`, `UTC`, `+01:00`, `+0100` or `+01`; undefined for other texts. */
export function fixedZone(text: string): Zone | undefined {
  if (/^(z|utc|gmt)$/i.test(text)) return UTC;
  const [, sign, hours, minutes = "0"] =
    /^([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?$/.exec(text) ?? [];
  if (sign === undefined) return undefined;
  const offsetMs = Number(`${sign}60000`) * (Number(hours) * 60 + Number(minutes));
  return { name: undefined, offsetMsAt: () => offsetMs };
}

/**
 * The zone with this name in the tz database, or the user's zone if there is no name. Throws
 * `PointError` if the zone is unknown, or if the name has no slash, as in an abbreviation.
 */
export function findZone(name: string | undefined): Zone {
  if (name === undefined) {
    const zone = localZone();
    if (zone !== undefined) return zone;
    const { TZ } = process.env;
    const which = TZ === undefined ? "this machine" : `TZ=${quoteText(TZ)}`;
    throw new PointError(`the zone of ${which} is unknown: add an offset such as +01:00`);
  }
  // An abbreviation may stand for several zones: IST is in India, Ireland and Israel.
  const zone = name.includes("/") ? namedZone(name) : undefined;
  if (zone !== undefined) return zone;
  throw new PointError("a zone is UTC, an offset such as +01:00, or a name such as Europe/Berlin");
}

/** The zone in which times are shown: the user's, or UTC if that is unknown. */
export function shownZone(): Zone {
  return localZone() ?? UTC;
}

/**
 * The user's zone. Reads `TZ` as the C library does (tzset(3)). `Date` does not: it silently treats
 * a path or a POSIX rule as a zone without summer time, or as UTC. For a rule with summer time,
 * this function returns undefined.
 */
function localZone(): Zone | undefined {
  const setting = process.env["TZ"]?.replace(/^:/, "");
  if (setting === undefined) {
    const { timeZone } = new Intl.DateTimeFormat("en-US").resolvedOptions();
    return timeZone ? namedZone(timeZone) : undefined;
  }
  if (setting === "") return UTC;
  // POSIX counts the hours west of Greenwich.
  const [, sign, hours] = /^(?:[a-z]{3,}|<[\w+-]+>)([+-]?)([\d:]+)$/i.exec(setting) ?? [];
  if (hours !== undefined) return fixedZone((sign === "-" ? "+" : "-") + hours);
  return namedZone(fileOf(setting).replace(/^(.*\/zoneinfo\/)?(posix\/)?/, ""));
}

function fileOf(setting: string): string {
  try {
    return setting.startsWith("/") ? realpathSync(setting) : setting;
  } catch {
    return setting;
  }
}

/**
 * The zone that the tz database has under this name or abbreviation; undefined if there is none.
 */
export function namedZone(name: string): Zone | undefined {
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
  } catch {
    return undefined;
  }
  const offsetMsAt = (timeMs: number): number =>
    fixedZone(/[+-]\d\d:\d\d/.exec(format.format(timeMs))?.[0] ?? "Z")!.offsetMsAt(timeMs);
  return { name, offsetMsAt };
}
