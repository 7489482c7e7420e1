import { closeSync, constants, openSync, statSync } from "node:fs";
import { systemErrorText } from "../base/index.ts";
import { after, sleep, type Timer } from "../timers/index.ts";
import { FileSink } from "./file-sink.ts";
import { timestamp, wallMs } from "./log-line.ts";
import { ROTATION_DEFAULTS, RotatingFile, type Rotation } from "./rotation.ts";
import { type Sink, StreamSink, standardSink } from "./sinks.ts";

/** Characters of lines that may wait for one sink. Further lines are dropped, and counted. */
const WAITING_LENGTH_MAX = 8 * 1024 * 1024;
/** A sink gets this much at a time, so that most of its own buffer stays free for the log. */
const BATCH_LENGTH = 256 * 1024;
/** The time between two attempts to tell a failing sink how many lines were dropped. */
const RETRY_MS = 1000;
/** The longest time for which a stuck sink delays a stop. */
const CLOSE_MS_MAX = 1000;
const CLOSE_POLL_MS = 5;

/**
 * A log of JSON lines that are never sampled. Writing never throws or waits. Each sink has a queue
 * of its own, so one that is stuck costs the others no line.
 */
export class AuditLog {
  readonly #queues: readonly Queue[];
  readonly #release: () => void;

  /** `release` is called at the end of `close`. */
  constructor(sinks: readonly Sink[], release = (): void => {}) {
    this.#queues = sinks.map((sink) => new Queue(sink));
    this.#release = release;
  }

  /** Lines that were dropped since the start. A line counts once for each sink that lacks it. */
  get dropped(): number {
    return this.#queues.reduce((sum, queue) => sum + queue.dropped, 0);
  }

  /** When the last line was dropped, in milliseconds since 1970; 0 if none was. */
  get droppedAtMs(): number {
    return Math.max(0, ...this.#queues.map((queue) => queue.droppedAtMs));
  }

  write(fields: object): void {
    const line = lineOf("info", "call", fields);
    for (const queue of this.#queues) queue.add(line);
  }

  /** Writes the lines that wait, as far as that is possible at once, because the process ends. */
  flush(): void {
    for (const queue of this.#queues) queue.flush();
  }

  /**
   * Waits up to a second for the sinks. Resolves to the number of lines that are lost without a
   * line that says so.
   */
  async close(): Promise<number> {
    const end = performance.now() + CLOSE_MS_MAX;
    while (this.#queues.some((queue) => queue.isBusy) && performance.now() < end)
      await sleep(CLOSE_POLL_MS);
    const lost = this.#queues.reduce((sum, queue) => sum + queue.close(), 0);
    this.#release();
    return lost;
  }
}

/**
 * Opens an audit log on a file, a named pipe, `stdout` or `stderr`. A new file gets the mode 0600.
 * Throws an Error that names the path.
 */
export function openAuditLog(path: string, rotation: Rotation | undefined): AuditLog {
  if (path === "stdout" || path === "stderr")
    return new AuditLog([standardSink(path === "stdout" ? 1 : 2)]);
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isFIFO()) {
      // With the right to read as well, the pipe opens without a reader, and outlasts its readers.
      const pipe = new StreamSink(openSync(path, constants.O_RDWR | constants.O_NONBLOCK));
      return new AuditLog([pipe], () => pipe.close());
    }
    const never = { ...ROTATION_DEFAULTS, maxsize: Number.POSITIVE_INFINITY };
    const file = new RotatingFile(path, stats?.isFile() === false ? never : (rotation ?? never));
    closeSync(file.lastFd());
    const sink = new FileSink(file, () => standardSink(2));
    return new AuditLog([sink], () => void file.close().catch(() => {}));
  } catch (error) {
    throw new Error(`--audit-log: ${systemErrorText(error as Error)}`, { cause: error });
  }
}

function lineOf(level: string, msg: string, fields: object): string {
  return `${JSON.stringify({ level, ts: timestamp(wallMs()), logger: "audit", msg, ...fields })}\n`;
}

/** The lines for one sink, which gets the next batch when it is done with the last one. */
class Queue {
  dropped = 0;
  droppedAtMs = 0;
  /** Whether a batch is due or under way. */
  isBusy = false;
  readonly #sink: Sink;
  readonly #lines: string[] = [];
  #length = 0;
  /** Dropped lines that no line has reported yet. */
  #unreported = 0;
  /** Lines that the batch under way has or reports. */
  #underWay = 0;
  #isClosed = false;
  #retry: Timer | undefined;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  add(line: string): void {
    if (this.#isClosed || this.#length + line.length > WAITING_LENGTH_MAX) return this.#drop(1);
    this.#lines.push(line);
    this.#length += line.length;
    this.#wake();
  }

  flush(): void {
    if (!this.isBusy) return;
    const lines = [...this.#takeNotice(), ...this.#take(Number.POSITIVE_INFINITY)];
    writeBatch(this.#sink, lines, () => {});
    this.#sink.flush();
  }

  /** Gives up the lines that wait. Returns how many may be missing without a report. */
  close(): number {
    this.#isClosed = true;
    this.isBusy = false;
    this.#drop(this.#take(Number.POSITIVE_INFINITY).length);
    return this.#unreported + this.#underWay;
  }

  #drop(lines: number): void {
    if (lines > 0) this.droppedAtMs = wallMs();
    this.dropped += lines;
    this.#unreported += lines;
  }

  #wake(): void {
    if (this.isBusy || this.#isClosed) return;
    this.isBusy = true;
    setImmediate(() => this.#writeNext());
  }

  #writeNext(): void {
    if (this.#isClosed) return;
    const reported = this.#unreported;
    const notice = this.#takeNotice();
    const lines = this.#take(BATCH_LENGTH);
    this.#underWay = reported + lines.length;
    writeBatch(this.#sink, [...notice, ...lines], (lost) => {
      this.#underWay = 0;
      this.isBusy = false;
      this.#drop(Math.min(lost, lines.length));
      // The notice is the first line, so it is lost only if all are.
      if (lost > lines.length) this.#unreported += reported;
      if (this.#lines.length > 0 || (lost === 0 && this.#unreported > 0)) this.#wake();
      else if (this.#unreported > 0) this.#retryLater();
    });
  }

  #retryLater(): void {
    this.#retry?.stop();
    this.#retry = after(RETRY_MS, () => this.#wake()).unref();
  }

  #takeNotice(): string[] {
    const dropped = this.#unreported;
    this.#unreported = 0;
    return dropped === 0 ? [] : [lineOf("warn", "audit lines were dropped", { dropped })];
  }

  #take(lengthMax: number): string[] {
    let length = 0;
    let count = 0;
    while (count < this.#lines.length && length < lengthMax) length += this.#lines[count++]!.length;
    this.#length -= length;
    return this.#lines.splice(0, count);
  }
}

function writeBatch(sink: Sink, lines: readonly string[], done: (lost: number) => void): void {
  if (sink.writeBatch !== undefined && lines.length > 0) return sink.writeBatch(lines, done);
  for (const line of lines) sink.write(line, "info");
  done(0);
}
