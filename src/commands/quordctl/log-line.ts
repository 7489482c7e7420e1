import type { Advice } from "../../common/command-line/index.ts";

/** One line of the client's log, in the format of etcd's Go client, which tools read. */
export interface LogEntry {
  readonly level: "info" | "warn" | "error" | "fatal";
  readonly logger?: string;
  /** The source position in the Go client that would write this line. */
  readonly caller: string;
  readonly msg: string;
  readonly fields?: Readonly<Record<string, unknown>>;
  /** What a person is told in place of the line. Without it, a person is told nothing. */
  readonly advice?: Advice;
}

export function logLine({ level, logger, caller, msg, fields }: LogEntry): string {
  const line = { level, ts: timestamp(), logger, caller, msg, ...fields };
  return `${JSON.stringify(line)}\n`;
}

/**
 * The current local time with microseconds, such as `2026-11-25T14:40:58.391658Z`. Outside UTC, an
 * offset such as `+0100` replaces the `Z`.
 */
function timestamp(): string {
  const now = performance.timeOrigin + performance.now();
  const date = new Date(now);
  const offset = -date.getTimezoneOffset();
  const local = new Date(now + offset * 60_000).toISOString().slice(0, -1);
  const micros = String(Math.floor((now % 1) * 1_000)).padStart(3, "0");
  if (offset === 0) return `${local}${micros}Z`;
  const two = (value: number) => String(Math.floor(value)).padStart(2, "0");
  const size = Math.abs(offset);
  return `${local}${micros}${offset < 0 ? "-" : "+"}${two(size / 60)}${two(size % 60)}`;
}
