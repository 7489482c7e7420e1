import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../base/index.ts";
import {
  describeTime,
  formatTime,
  numberHint,
  parsePoint,
  PointError,
  shownZone,
} from "./index.ts";
import { findZone } from "./zone.ts";

const nowMs = Date.parse("2026-11-20T11:00:00Z");

function timeOf(text: string, tz = "Europe/Berlin"): string {
  process.env["TZ"] = tz;
  const point = parsePoint(text, { nowMs });
  assert.ok(point.kind === "time", text);
  return new Date(point.timeMs).toISOString();
}

test("a number is a revision", () => {
  assert.deepEqual(parsePoint("1005"), { kind: "revision", revision: 1005 });
});

test("the hint for a Unix time in any unit has a text that is read as that time", () => {
  for (const count of [nowMs / 1000, nowMs, nowMs * 1000]) {
    assert.equal(timeOf(numberHint(count).split(" ").at(-1)!), "2026-11-20T11:00:00.000Z");
  }
  assert.throws(() => parsePoint(`${nowMs}000000`), /write 2026-11-20T11:00:00Z$/);
  assert.doesNotMatch(numberHint(999_999), /Unix/);
});

test("times are read as people type them", () => {
  for (const [text, expected] of [
    ["10:05", "2026-11-20T09:05:00.000Z"],
    [" 9:05:07.25 ", "2026-11-20T08:05:07.250Z"],
    ["12:05 AM", "2026-11-19T23:05:00.000Z"],
    ["yesterday 11:50pm", "2026-11-19T22:50:00.000Z"],
    ["10:05Z", "2026-11-20T10:05:00.000Z"],
    ["00:30 +14:00", "2026-11-20T10:30:00.000Z"],
    ["05:05 America/New_York", "2026-11-20T10:05:00.000Z"],
    ["2026-07-01", "2026-06-30T22:00:00.000Z"],
    ["2026-03-01 10:05", "2026-03-01T09:05:00.000Z"],
    ["2026-03-01  10:05 utc", "2026-03-01T10:05:00.000Z"],
    ["2026-03-01t10:05:00.123999999z", "2026-03-01T10:05:00.123Z"],
    ["2026-03-01T10:05:00-03:30", "2026-03-01T13:35:00.000Z"],
    ["2026-03-01 10:05:00 +0530", "2026-03-01T04:35:00.000Z"],
    ["2026-10-25 02:30 +01:00", "2026-10-25T01:30:00.000Z"],
    ["now", "2026-11-20T11:00:00.000Z"],
    ["15m ago", "2026-11-20T10:45:00.000Z"],
    ["1h30m", "2026-11-20T09:30:00.000Z"],
    ["1.5 days 2 hours ago", "2026-11-18T21:00:00.000Z"],
  ] as const) {
    assert.equal(timeOf(text), expected, text);
  }
});

test("what names no single time is refused with the cause", () => {
  for (const [text, cause] of [
    ["2026-10-25 02:30", /Berlin showed that time twice: add \+02:00 for the first, or \+01:00/],
    ["2026-03-29 02:30", /Berlin skipped that time/],
    ["2026-04-05 01:45 Australia/Lord_Howe", /add \+11:00 for the first, or \+10:30/],
    ["2011-12-30 12:00 Pacific/Apia", /skipped/],
    ["23:55", /23:55:00 \+01:00 \(Europe\/Berlin\) is in the future; .*"yesterday"/],
    ["2027-01-01T00:00:00Z", /is in the future$/],
    ["10:05 IST", /a zone is UTC, an offset/],
    ["10:05 Mars/Olympus", /a zone is UTC, an offset/],
    ["10:05 +25:00", /a zone is UTC, an offset/],
    ["2026-02-30 10:05", /no such day/],
    ["2026-13-01", /no such day/],
    ["24:00", /no such time of day/],
    ["13:05pm", /no such time of day/],
    ["9999999 weeks ago", /before 1970/],
    ["0", /revisions go from 1/],
    ["9".repeat(16), /revisions go from 1/],
    ["\x1b[2J", /^Error: bad revision or time "\\x1b\[2J": expected a revision/],
    ...["", "ago", "-5", "10.05", "03/01/2026", "1M ago", "3 months ago", "5m x"].map(
      (each) => [each, /expected a revision/] as const,
    ),
  ] as const) {
    assert.throws(() => timeOf(text), cause, text);
  }
});

test("TZ is read as the C library reads it, also where Date would be wrong", () => {
  for (const [tz, hour] of [
    [":Europe/Berlin", "10"],
    ["/usr/share/zoneinfo/Europe/Berlin", "10"],
    ["posix/Europe/Berlin", "10"],
    ["EST5EDT", "16"],
    ["JST-9", "03"],
    ["GMT+3", "15"],
    ["<+03>-3", "09"],
    ["", "12"],
  ] as const) {
    assert.equal(timeOf("2026-07-01 12:00", tz), `2026-07-01T${hour}:00:00.000Z`, tz);
  }
});

test("with an unknown TZ a local time is refused, and times are shown in UTC", () => {
  for (const tz of ["Europe/Berlln", "CET-1CEST,M3.5.0,M10.5.0/3"]) {
    assert.throws(() => timeOf("10:05", tz), /the zone of TZ=".*" is unknown: add an offset/);
    assert.equal(timeOf("5m ago", tz), "2026-11-20T10:55:00.000Z");
    assert.equal(describeTime(nowMs, shownZone()), "2026-11-20 11:00:00 +00:00 (UTC)");
  }
});

test("a time that was printed is read as itself; without its offset, as itself or not at all", () => {
  const prng = new Prng(1);
  for (const name of ["Europe/Berlin", "America/St_Johns", "Australia/Lord_Howe"]) {
    const zone = findZone(name);
    const options = { nowMs, zoneOf: () => zone };
    for (let round = 0; round < 300; round++) {
      const timeMs = nowMs - prng.below(2 ** 30) * 61;
      const text = formatTime(timeMs, zone);
      const read = (typed: string) => ({ timeMs: 0, ...parsePoint(typed, options) }).timeMs;
      assert.equal(read(text), timeMs, text);
      try {
        assert.equal(read(text.slice(0, -7)), timeMs, text);
      } catch (error) {
        if (!(error instanceof PointError && error.message.includes("twice"))) throw error;
      }
    }
  }
});
