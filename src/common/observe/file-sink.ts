import { fstat, fstatSync, write, writeSync } from "node:fs";
import { promisify } from "node:util";
import { errnoText } from "../base/index.ts";
import { timestamp } from "./log-line.ts";
import type { Sink } from "./sinks.ts";
import { countLines, NEWLINE, PendingLines } from "./pending-lines.ts";

/** The file that the next lines go to. */
export interface WriteTarget {
  readonly fd: number;
  /**
   * How many bytes of the pending lines to write to this file. They always end with a whole line.
   */
  readonly bytes: number;
}

/** The file or files that a `FileSink` writes to. */
export interface LogFile {
  readonly path: string;
  /** The descriptor for the final, synchronous flush at exit. Throws the system's error. */
  lastFd(): number;
  /** Makes space for at least one line, using the thread pool. Rejects with the system's error. */
  makeSpace(lines: Buffer): Promise<WriteTarget>;
}

/** A file without rotation, open for appending. */
export class PlainFile implements LogFile {
  readonly path: string;
  readonly #fd: number;

  constructor(path: string, fd: number) {
    this.path = path;
    this.#fd = fd;
  }

  lastFd(): number {
    return this.#fd;
  }

  async makeSpace(lines: Buffer): Promise<WriteTarget> {
    return { fd: this.#fd, bytes: lines.length };
  }
}

export const statOpenFile = promisify(fstat);
const writeToFile = promisify(write);

/** How long the final flush waits for a write that is still running. */
const LAST_WAIT_MS = 1000;
/** The final flush skips a file on which a call has been running for this long. */
const HUNG_MS = 5000;

/** What the thread pool is doing with the current batch of lines. */
type Step =
  | { readonly kind: "preparing"; readonly lines: Buffer }
  | { readonly kind: "writing"; readonly fd: number; readonly sizeThen: number };

/**
 * Writes the log to a file. The lines of one turn are written together by the thread pool, one call
 * at a time, because a disk may be slow or hang. If the disk is full, lines are lost and the
 * process continues: the spare (fallback) sink gets the reason. The spare sink also gets the last
 * lines if the process ends while the disk is full or hangs.
 */
export class FileSink implements Sink {
  onLost = (_lines: number): void => {};
  readonly #file: LogFile;
  readonly #openSpare: (() => Sink) | undefined;
  readonly #waiting = new PendingLines();
  #isBusy = false;
  #step: Step | undefined;
  /** When the lines of `#step` were taken from the buffer. */
  #takenAt = 0;
  /**
   * How the file ends: after a whole line, after a part of the next line, or after a line whose
   * rest is lost.
   */
  #end: "whole" | "part" | "torn" = "whole";
  /** Lines that could not be written since writing failed; undefined while writing works. */
  #refused: number | undefined;
  #spare: Sink | undefined;

  constructor(file: LogFile, openSpare?: () => Sink) {
    this.#file = file;
    this.#openSpare = openSpare;
  }

  write(line: string): void {
    this.#waiting.add(line);
    this.#writeSoon();
  }

  writeBatch(lines: readonly string[], done: (lost: number) => void): void {
    this.#waiting.addBatch(lines, done);
    this.#writeSoon();
  }

  #writeSoon(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    setImmediate(() => void this.#writeAll());
  }

  flush(): void {
    const isHung = this.#isHung();
    if (this.#step?.kind === "preparing") {
      this.#waiting.putBack(this.#step.lines);
      this.#step = undefined;
    }
    while (!this.#waiting.isEmpty) {
      const lines = this.#take();
      let written = 0;
      try {
        if (isHung) throw new Error("i/o timeout");
        const fd = this.#file.lastFd();
        while (written < lines.length) written += writeSync(fd, lines, written);
      } catch (error) {
        const rest = lines.subarray(written);
        this.#refuse(error as Error, rest);
        this.#spare?.write(rest.toString().trimStart(), "fatal");
      }
    }
    this.#spare?.flush();
  }

  /**
   * Whether the file hangs: a call has run for over `HUNG_MS`, or a running write does not end
   * while this method blocks for up to `LAST_WAIT_MS`.
   */
  #isHung(): boolean {
    const step = this.#step;
    if (step === undefined) return false;
    if (performance.now() - this.#takenAt > HUNG_MS) return true;
    if (step.kind !== "writing" || waitForSize(step.fd, step.sizeThen)) return false;
    // A standard stream has no spare sink, so it is still tried. Its size also proves nothing: it
    // does not grow while it overwrites the lines of an earlier run.
    return this.#openSpare !== undefined;
  }

  #take(): Buffer {
    const lines = this.#waiting.take();
    return this.#end === "torn" ? Buffer.concat([Buffer.of(NEWLINE), lines]) : lines;
  }

  async #writeAll(): Promise<void> {
    while (!this.#waiting.isEmpty) await this.#writeSome();
    this.#isBusy = false;
    this.#waiting.settle();
    // Lines that could not be written are reported when writing works again.
    const lost = this.#refused === undefined ? this.#waiting.takeLost() : 0;
    if (lost > 0) this.onLost(lost);
  }

  async #writeSome(): Promise<void> {
    let lines = this.#take();
    this.#step = { kind: "preparing", lines };
    this.#takenAt = performance.now();
    try {
      const { fd, bytes } = await this.#file.makeSpace(lines);
      const stats = await statOpenFile(fd);
      // `flush` has written these lines meanwhile.
      if (this.#step === undefined) return;
      if (bytes < lines.length) this.#waiting.putBack(lines.subarray(bytes));
      lines = lines.subarray(0, bytes);
      this.#step = { kind: "writing", fd, sizeThen: stats.isFile() ? stats.size + bytes : 0 };
      this.#took(lines, (await writeToFile(fd, lines)).bytesWritten);
    } catch (error) {
      if (this.#step !== undefined) this.#refuse(error as Error, lines);
    }
    this.#step = undefined;
  }

  /** Accounts for a write. A full disk accepts only a part, and only the next write reports why. */
  #took(lines: Buffer, written: number): void {
    this.#end = lines[written - 1] === NEWLINE ? "whole" : "part";
    if (written < lines.length) {
      this.#waiting.putBack(lines.subarray(written));
      return;
    }
    if (this.#refused !== undefined) this.#waiting.lose(this.#refused);
    this.#refused = undefined;
  }

  #refuse(error: Error, lines: Buffer): void {
    const ends = countLines(lines);
    const lost = this.#end === "torn" ? ends - 1 : ends;
    if (this.#end === "part") this.#end = "torn";
    if (this.#refused === undefined) {
      this.#spare ??= this.#openSpare?.();
      const reason = `write ${this.#file.path}: ${errnoText(error)}`;
      this.#spare?.write(`${timestamp(Date.now())} write error: ${reason}\n`, "error");
    }
    this.#refused = (this.#refused ?? 0) + lost;
    this.#waiting.failed(lost);
  }
}

/**
 * Blocks until the file has the size, and returns whether it has. Without the event loop, the size
 * is the only sign of the thread pool's progress.
 */
function waitForSize(fd: number, size: number): boolean {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  for (let ms = 0; fstatSync(fd).size < size; ms++) {
    if (ms === LAST_WAIT_MS) return false;
    Atomics.wait(cell, 0, 0, 1);
  }
  return true;
}
