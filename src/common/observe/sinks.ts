import { closeSync, constants, fstatSync, openSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import { system } from "../system/index.ts";
import { after, type Timer } from "../timers/index.ts";
import { FileSink, PlainFile } from "./file-sink.ts";
import { countLines, PendingLines } from "./pending-lines.ts";

/** Writes log lines. No method throws or, except on Windows, waits for a reader or a disk. */
export interface Sink {
  write(line: string, level: string): void;
  /**
   * Takes lines even if the buffer is full. `done` gets the number of lines that failed, when
   * nothing waits any more. A sink that never makes a line wait does not need this method.
   */
  writeBatch?(lines: readonly string[], done: (lost: number) => void): void;
  /** Writes the lines that wait, as far as that is possible at once. */
  flush(): void;
  /** Called with the number of lost lines when the sink has capacity again. */
  onLost: (lines: number) => void;
}

/** The wait for a full stream: short while its reader reads, and doubled each time that it has not. */
const RETRY_MS = { min: 1, max: 50 };

/** Writes to a pipe, a socket or a terminal in non-blocking mode, as fast as its reader reads. */
export class StreamSink implements Sink {
  onLost = (_lines: number): void => {};
  readonly #fd: number;
  readonly #waiting = new PendingLines();
  #retry: Timer | undefined;
  #retryMs = RETRY_MS.min;

  constructor(fd: number) {
    this.#fd = fd;
  }

  write(line: string): void {
    this.#waiting.add(line);
    if (this.#retry === undefined) this.flush();
  }

  writeBatch(lines: readonly string[], done: (lost: number) => void): void {
    this.#waiting.addBatch(lines, done);
    if (this.#retry === undefined) this.flush();
  }

  /** Closes the descriptor. Nothing may be written afterwards. */
  close(): void {
    this.#retry?.stop();
    closeSync(this.#fd);
  }

  flush(): void {
    this.#retry?.stop();
    this.#retry = undefined;
    while (!this.#waiting.isEmpty) {
      const chunk = this.#waiting.take();
      const rest = this.#push(chunk);
      const isRead = rest.length < chunk.length;
      this.#retryMs = isRead ? RETRY_MS.min : Math.min(2 * this.#retryMs, RETRY_MS.max);
      if (rest.length === 0) continue;
      this.#waiting.putBack(rest);
      this.#retry = after(this.#retryMs, () => this.flush()).unref();
      return;
    }
    this.#waiting.settle();
    const lost = this.#waiting.takeLost();
    if (lost > 0) this.onLost(lost);
  }

  /** Writes a chunk. Returns the rest for which the stream had no space. */
  #push(chunk: Buffer): Buffer {
    let at = 0;
    try {
      while (at < chunk.length) at += writeSync(this.#fd, chunk, at);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EAGAIN") return chunk.subarray(at);
      // Any other error means that the log's reader is gone. The rest of the chunk is dropped, and
      // the process continues.
      this.#waiting.failed(countLines(chunk.subarray(at)));
    }
    return chunk.subarray(chunk.length);
  }
}

/** Handles that keep a shared descriptor in non-blocking mode. */
const unblocked: Socket[] = [];

const STREAM_NAMES = { 1: "/dev/stdout", 2: "/dev/stderr" };

/** The sink for standard output (1) or standard error (2). */
export function standardSink(fd: 1 | 2): Sink {
  if (!system.hasPosixStreams) return windowsSink(fd);
  if (fstatSync(fd).isFile()) return new FileSink(new PlainFile(STREAM_NAMES[fd], fd));
  return streamSink(fd);
}

/**
 * A console needs Node's stream to show UTF-8 and colours. Files and pipes get blocking writes, and
 * no `fstat`, which fails on a handle that may only write.
 */
function windowsSink(fd: 1 | 2): Sink {
  if (!process.getBuiltinModule("node:tty").isatty(fd)) return new StreamSink(fd);
  const terminal = fd === 1 ? process.stdout : process.stderr;
  terminal.on("error", () => {});
  return {
    write: (line) => void terminal.write(line),
    writeBatch: (lines, done) =>
      void terminal.write(lines.join(""), (error) => done(error ? lines.length : 0)),
    flush: () => {},
    onLost: () => {},
  };
}

/**
 * The sink for a pipe, a socket or a terminal. It drops lines rather than wait for a slow reader.
 */
export function streamSink(fd: number): Sink {
  const stat = fstatSync(fd);
  try {
    // Opening the stream again gives a descriptor with its own flags, so other processes that share
    // the stream stay in blocking mode.
    const flags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
    return new StreamSink(openSync(`/proc/self/fd/${fd}`, flags));
  } catch {
    // A socket cannot be opened again, and neither can another user's pipe.
    if (stat.isFIFO() || stat.isSocket()) {
      unblocked.push(new Socket({ fd, readable: false, writable: true }).unref());
    }
    return new StreamSink(fd);
  }
}
