/** The log as sentences, for a person at a terminal. */
import { readableText } from "../base/index.ts";
import { type LogEntry, plain, timestamp, wallMs } from "./log-line.ts";
import type { Sink } from "./sinks.ts";

type Colors = Readonly<Record<"dim" | "red" | "yellow", (text: string) => string>>;

/** The parts of an entry that a person is shown. The field `advice` gets a line of its own. */
export type ReadableEntry = Pick<LogEntry, "level" | "message"> &
  Partial<Pick<LogEntry, "fields" | "stack">>;

/** Characters that move the cursor, command the terminal, or reorder the text around them. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/**
 * An entry with all its fields: `2026-11-25 14:40:58 Warning: Message: error (name: value).` The
 * time is local. The stack is shown only for an error that may be a bug.
 */
export function readableLine(entry: ReadableEntry, colors: Colors): string {
  const { level, message, fields = {}, stack } = entry;
  const { error, advice, ...others } = fields as Record<string, unknown>;
  const facts = Object.entries(others)
    .map(([name, value]) => [name, textOf(value)])
    .filter(([, text]) => text !== "")
    .map((fact) => fact.join(": "));
  const said = error ? `${message}: ${textOf(error)}` : message;
  const lines = [sentence(facts.length === 0 ? said : `${said} (${facts.join(", ")})`)];
  if (advice) lines.push(sentence(textOf(advice)));
  if (stack !== undefined && error instanceof Error && !("syscall" in error)) {
    lines.push(...stack.replaceAll("\n\t", " at ").split("\n"));
  }
  const time = timestamp(wallMs()).split(".")[0]!.replace("T", " ");
  return `${colors.dim(time)} ${labelOf(level, colors)}${lines.map(readableText).join("\n  ")}\n`;
}

function labelOf(level: string, colors: Colors): string {
  if (level === "debug" || level === "info") return "";
  return `${level === "warn" ? colors.yellow("Warning:") : colors.red("Error:")} `;
}

/** Adds a full stop, and a capital unless the text begins with a name such as a flag or a path. */
function sentence(text: string): string {
  const capital = text.replace(/^(?!quord|etcd)[a-z](?=[a-z]*[ :])/, (it) => it.toUpperCase());
  return /[.!?]$/.test(capital) ? capital : `${capital}.`;
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join(",");
  const shown = plain("", value) ?? "";
  return typeof shown === "string" ? shown : JSON.stringify(shown, plain);
}

/**
 * Wraps the sink of a terminal. Audit lines come in batches and stay JSON, which leaves some
 * control characters as they are. This sink escapes them in a way that keeps the values.
 */
export function escapingBatches(sink: Sink): Sink {
  const asCode = (it: string): string => `\\u${it.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const escape = (line: string): string => `${line.trimEnd().replace(CONTROLS, asCode)}\n`;
  return {
    write: (line, level) => sink.write(line, level),
    writeBatch: (lines, done) => sink.writeBatch!(lines.map(escape), done),
    flush: () => sink.flush(),
    set onLost(listener: Sink["onLost"]) {
      sink.onLost = listener;
    },
  };
}
