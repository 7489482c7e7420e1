import { formatBytes, formatDuration, readableText } from "../../../common/base/index.ts";
import { columnsOf } from "../../../common/command-line/index.ts";
import { type HolderRow, holderText } from "../../../wire/policy/index.ts";
import {
  type ClientRow,
  heldText,
  type MemberRow,
  type PrefixRow,
  type Report,
  type SlowRow,
  type WatcherRow,
} from "../../../client/doctor/index.ts";
import { readableTime } from "../printers/age.ts";

/** A line of the output. Terminals highlight headings. */
export interface Line {
  readonly text: string;
  readonly isHeading?: boolean;
}

type Column<Row> = readonly [title: string, align: "left" | "right", cell: (row: Row) => string];

const MEMBERS: readonly Column<MemberRow>[] = [
  ["MEMBER", "left", nameOf],
  ["ROLE", "left", (row) => row.role],
  ["REVISION", "right", (row) => count(row.revision)],
  ["DB SIZE", "right", (row) => size(row.db_bytes)],
  ["REVS/S", "right", (row) => count(row.revisions_per_second)],
  ["CALLS/S", "right", (row) => count(row.calls_per_second)],
  ["WATCHERS", "right", (row) => count(row.watchers)],
  ["EVENTS/S", "right", (row) => count(row.events_per_second)],
];

const PREFIXES: readonly Column<PrefixRow>[] = [
  ["READS/S", "right", (row) => count(row.reads_per_second)],
  ["BYTES/S", "right", (row) => size(row.read_bytes_per_second)],
  ["WRITES/S", "right", (row) => count(row.writes_per_second)],
  ["BYTES/S", "right", (row) => size(row.written_bytes_per_second)],
  ["BUSIEST PREFIXES", "left", (row) => row.prefix || "(others)"],
];

const CLIENTS: readonly Column<ClientRow>[] = [
  ["CALLS/S", "right", (row) => count(row.calls_per_second)],
  ["REFUSED/S", "right", (row) => count(row.refusals_per_second)],
  ["SENT/S", "right", (row) => size(row.request_bytes_per_second)],
  ["RECEIVED/S", "right", (row) => size(row.response_bytes_per_second)],
  ["BUSIEST CLIENTS", "left", (row) => clientOf(row)],
];

const WATCHERS: readonly Column<WatcherRow>[] = [
  ["WATCHERS", "right", (row) => count(row.watchers)],
  ["BEHIND", "right", (row) => count(row.behind)],
  ["WATCHED PREFIXES", "left", (row) => row.prefix || "(others)"],
];

const HOLDERS: readonly Column<HolderRow>[] = [
  ["RESOURCE", "left", (row) => row.resource],
  ["HELD", "right", heldText],
  ["REFUSED", "right", (row) => count(row.refusals)],
  ["LARGEST HOLDERS", "left", (row) => holderText(row.holder)],
];

const SLOW: readonly Column<SlowRow>[] = [
  ["AGO", "right", (row) => readableTime(row.age_ms)],
  ["TOOK", "right", (row) => formatDuration(row.duration_ms)],
  ["MEMBER", "left", (row) => row.member],
  ["CLIENT", "left", (row) => row.client],
  ["SLOW REQUESTS", "left", (row) => `${row.method.split("/").at(-1)} ${row.request}`],
];

/**
 * Formats a report as tables. The longest lists lose their last rows until the output fits into
 * `height` lines. All members and the first row of each list stay, even if they do not fit.
 */
export function layOut(report: Report, height: number): Line[] {
  const { members, prefixes, clients = [], watchers = [], slow_requests = [] } = report;
  const head = [
    ...table(MEMBERS, members),
    ...notes(members).map((note) => ({ text: readableText(note) })),
  ];
  if (prefixes === undefined) return head;
  const holders = (report.holders ?? []).filter(
    (row, _, all) => row.refusals > 0 || row === all.find((one) => one.resource === row.resource),
  );
  const lists = [
    table(PREFIXES, prefixes),
    table(CLIENTS, clients),
    table(WATCHERS, watchers),
    ...(holders.length > 0 ? [table(HOLDERS, holders)] : []),
    table(SLOW, slow_requests),
  ];
  for (
    let excess = head.length + lists.length + lists.flat().length - height;
    excess > 0;
    excess--
  ) {
    const longest = lists.reduce((a, b) => (b.length >= a.length ? b : a));
    if (longest.length > 2) longest.pop();
  }
  return head.concat(...lists.map((list) => [{ text: "" }].concat(list)));
}

function notes(members: readonly MemberRow[]): string[] {
  const errors = members.flatMap((row) => row.errors.map((error) => `${nameOf(row)}: ${error}`));
  const silent = members.filter((row) => row.role !== "unknown" && row.watchers === undefined);
  if (silent.length === 0) return errors;
  const names = silent.map(nameOf).join(", ");
  return [...errors, `${names}: no prefixes, watchers or slow requests; only quord reports them`];
}

function table<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): Line[] {
  const padded = columns.map(([title, align, cell]) => {
    const texts = [title, ...rows.map((row) => readableText(cell(row)))];
    const width = Math.max(...texts.map(columnsOf));
    return texts.map((text) => {
      const blanks = " ".repeat(width - columnsOf(text));
      return align === "left" ? text + blanks : blanks + text;
    });
  });
  const lines = padded[0]!.map((_, i) => {
    const cells = padded.map((column) => column[i]);
    return { text: cells.join("  ").trimEnd(), isHeading: i === 0 };
  });
  return rows.length > 0 ? lines : [...lines, { text: "(none)" }];
}

function nameOf({ name, id }: MemberRow): string {
  return name || id;
}

function clientOf({ user, host }: ClientRow): string {
  if (host === "") return "(others)";
  const place = host === "@" ? "unix socket" : host;
  return user === "" ? place : `${user} at ${place}`;
}

function count(value: number | undefined): string {
  if (value === undefined) return "-";
  return String(value < 10 ? Number(value.toPrecision(2)) : Math.round(value));
}

function size(bytes: number | undefined): string {
  return bytes === undefined ? "-" : formatBytes(Math.round(bytes));
}
