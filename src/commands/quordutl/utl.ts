import {
  type Advice,
  adviceText,
  durationFlag,
  EXIT,
  Exit,
  FieldLines,
  FORMATS,
  type FlagValues,
  type Format,
  type Io,
  offering,
  Progress,
  render,
  type Severity,
  stringFlag,
  type View,
} from "../../common/command-line/index.ts";
import { logAdvice } from "./advice.ts";

type Level = "info" | "warn" | "error";

/** The flags of every command. */
export const globalFlags = {
  timeout: durationFlag("how long to wait for a file that is in use; 0 is forever", 10_000),
  "write-out": offering(
    FORMATS.toSorted(),
    stringFlag("how to print answers: fields, json, simple or table", "simple", "w"),
  ),
} as const;

/** The context of a command. */
export class Utl {
  readonly flags: FlagValues<typeof globalFlags>;
  readonly env: NodeJS.ProcessEnv;
  readonly #io: Io;
  readonly #isForPerson: boolean;
  /** Whether the command has neither printed anything nor begun to show progress. */
  #isSilent = true;

  constructor(
    flags: FlagValues<typeof globalFlags>,
    io: Io,
    env: NodeJS.ProcessEnv = {},
    { isForPerson } = { isForPerson: false },
  ) {
    this.flags = flags;
    this.env = env;
    this.#io = io;
    this.#isForPerson = isForPerson;
  }

  get #format(): Format {
    return this.flags["write-out"] as Format;
  }

  out(text: string | Uint8Array): void {
    this.#isSilent = false;
    this.#io.stdout.write(text);
  }

  err(text: string): void {
    this.#isSilent = false;
    this.#io.stderr.write(text);
  }

  /** Tells a person that the command is at work, unless it has shown that by itself. */
  noteSlowWork(): void {
    if (!this.#isForPerson || !this.#isSilent) return;
    this.#say("Note", ["Still reading the files. Large or remote ones take a while."]);
  }

  #say(severity: Severity, advice: Advice): void {
    this.err(adviceText(severity, advice, { out: this.#io.stderr, env: this.env }));
  }

  /**
   * Resolves when the output so far is written. Long output awaits this, so as not to fill memory.
   */
  async flushed(): Promise<void> {
    await this.#io.stdout.flushed?.();
  }

  /**
   * Throws `Exit` unless `--write-out` is one of `formats`. Commands call this before they begin
   * their work.
   */
  requireFormat(...formats: readonly Format[]): void {
    if (formats.includes(this.#format)) return;
    throw new Exit(EXIT.badFeature, `--write-out must be one of ${formats.join(", ")}`);
  }

  /** Throws `Exit` if `--write-out` names no known format. */
  checkFormat(): void {
    if (FORMATS.includes(this.flags["write-out"])) return;
    throw new Exit(EXIT.badFeature, "unsupported output format");
  }

  show(view: View): void {
    this.out(render(view, this.#format, (page) => new FieldLines(page)));
  }

  /** Writes a line of the log. `caller` is the place in etcdutl that writes the same line. */
  log(caller: string, msg: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log("info", caller, msg, fields);
  }

  warn(caller: string, msg: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log("warn", caller, msg, fields);
  }

  error(caller: string, msg: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log("error", caller, msg, fields);
  }

  #log(
    level: Level,
    caller: string,
    msg: string,
    fields: Readonly<Record<string, unknown>> | undefined,
  ): void {
    if (this.#isForPerson) {
      const advice = logAdvice(msg, fields);
      if (advice !== undefined) this.#say(level === "info" ? "Note" : "Warning", advice);
      return;
    }
    const parts = [localTime(), level, caller, msg];
    if (fields !== undefined) parts.push(spaced(fields));
    this.#io.stderr.write(`${parts.join("\t")}\n`);
  }

  /** Shows the progress of work; `total` is in bytes. */
  progress(what: string, total: number): Progress {
    this.#isSilent = false;
    return new Progress({ out: this.#io.stderr, format: this.#format, what, total });
  }

  /**
   * Shows the progress of work that may take minutes. Unlike `progress`, it also prints lines when
   * standard error is not a terminal.
   */
  longProgress(what: string, total?: number, show?: (amount: number) => string): Progress {
    this.#isSilent = false;
    const out = this.#io.stderr;
    return new Progress({ out, format: this.#format, what, total, show, isLogged: true });
  }
}

/** The present time with the offset of the local time zone: `2026-11-25T15:11:18Z`. */
function localTime(): string {
  const now = new Date();
  const offset = -now.getTimezoneOffset();
  const text = new Date(now.getTime() + offset * 60_000).toISOString().slice(0, 19);
  if (offset === 0) return `${text}Z`;
  const two = (value: number) => String(Math.floor(value)).padStart(2, "0");
  const size = Math.abs(offset);
  return `${text}${offset < 0 ? "-" : "+"}${two(size / 60)}:${two(size % 60)}`;
}

/** An object in JSON with blanks after colons and commas. */
function spaced(fields: Readonly<Record<string, unknown>>): string {
  const value = (field: unknown): string =>
    Array.isArray(field) ? `[${field.map(value).join(", ")}]` : JSON.stringify(field);
  const members = Object.entries(fields).map(([name, field]) => `"${name}": ${value(field)}`);
  return `{${members.join(", ")}}`;
}
