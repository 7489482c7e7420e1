import { existsSync, fstatSync, openSync } from "node:fs";
import { isAbsolute } from "node:path";
import { fileURLToPath } from "node:url";
import { parseProblem, quoteText, systemErrorText } from "../base/index.ts";
import { type LogFormat, Logger, type LogLevel } from "./log.ts";
import { escapingBatches, type ReadableEntry } from "./readable-log.ts";
import { type Rotation, RotatingFile } from "./rotation.ts";
import { FileSink, PlainFile } from "./file-sink.ts";
import { type Sink, standardSink, streamSink } from "./sinks.ts";

export interface LogOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** `default`, `stderr`, `stdout`, `systemd/journal` or paths; `/dev/null` silences all others. */
  readonly outputs: readonly string[];
  /** Rotation of the file, if exactly one output is a path. */
  readonly rotation?: Rotation | undefined;
}

const JOURNAL_SOCKET = "/run/systemd/journal/socket";

/** Opens a log. Throws an Error with zap's text when an output cannot be opened. */
export function openLogger({ level, format, outputs, rotation }: LogOptions): Logger {
  const paths = outputs.map((output) => (output === "default" ? "stderr" : output));
  const isSilent = paths.includes("/dev/null");
  const sinks = isSilent ? [] : [...new Set(paths)].map((path) => openSink(path, rotation));
  return new Logger({ level, format, sinks });
}

/** Opens a log on standard error, which is a terminal. `format` must escape control characters. */
export function openTerminalLogger(
  level: LogLevel,
  format: (entry: ReadableEntry) => string,
): Logger {
  return new Logger({ level, format, sinks: [escapingBatches(standardSink(2))] });
}

function openSink(path: string, rotation: Rotation | undefined): Sink {
  if (path === "stderr") return standardSink(2);
  if (path === "stdout") return standardSink(1);
  if (path === "systemd/journal") return new JournalSink();
  const problem = isAbsolute(path) ? undefined : parseProblem(path);
  if (problem !== undefined) {
    const quoted = quoteText(path);
    throw new Error(`open sink ${quoted}: can't parse ${quoted} as a URL: ${problem}`);
  }
  // A drive letter is no scheme.
  const scheme = isAbsolute(path)
    ? undefined
    : /^([a-z][a-z0-9+.-]*):/i.exec(path)?.[1]?.toLowerCase();
  if (scheme !== undefined && scheme !== "file") {
    throw new Error(`open sink "${path}": no sink found for scheme "${scheme}"`);
  }
  const file = scheme === undefined ? path : fileURLToPath(path);
  const openSpare = (): Sink => standardSink(2);
  if (rotation !== undefined) return new FileSink(new RotatingFile(file, rotation), openSpare);
  const fd = openFile(file);
  // A path such as /dev/stderr may be a pipe, whose reader must not hold up the last lines.
  return fstatSync(fd).isFIFO() ? streamSink(fd) : new FileSink(new PlainFile(file, fd), openSpare);
}

function openFile(path: string): number {
  try {
    return openSync(path, "a", 0o666);
  } catch (error) {
    throw new Error(`open sink "${path}": ${systemErrorText(error as Error)}`, { cause: error });
  }
}

/** Syslog's priorities. */
const PRIORITIES: Readonly<Record<string, number>> = {
  debug: 7,
  info: 6,
  warn: 4,
  error: 3,
  fatal: 2,
};

/**
 * Writes to systemd's journal through standard error. A number before each line is its priority.
 * The journal's own socket takes datagrams, which Node cannot send.
 */
class JournalSink implements Sink {
  readonly #stderr: Sink;

  constructor() {
    if (!existsSync(JOURNAL_SOCKET)) {
      const reason = "connect: no such file or directory";
      throw new Error(`can't find journal (dial unixgram ${JOURNAL_SOCKET}: ${reason})`);
    }
    const { dev, ino } = fstatSync(2);
    if (process.env["JOURNAL_STREAM"] !== `${dev}:${ino}`) {
      throw new Error("can't find journal (standard error is not connected to it)");
    }
    this.#stderr = standardSink(2);
  }

  write(line: string, level: string): void {
    this.#stderr.write(`<${PRIORITIES[level]}>${line}`, level);
  }

  writeBatch(lines: readonly string[], done: (lost: number) => void): void {
    this.#stderr.writeBatch!(
      lines.map((line) => `<${PRIORITIES["info"]}>${line}`),
      done,
    );
  }

  flush(): void {
    this.#stderr.flush();
  }

  set onLost(listener: Sink["onLost"]) {
    this.#stderr.onLost = listener;
  }
}
