import { fstatSync, write, writeSync } from "node:fs";
import { errnoText } from "../base/index.ts";
import { timestamp } from "./log-line.ts";
import type { Sink } from "./sinks.ts";
import { Waiting } from "./waiting.ts";

/** The file that the next lines go to. */
export interface Room {
  readonly fd: number;
  /** How many bytes of the lines fit. They end with a line. */
  readonly bytes: number;
}

/** The file or files that a `FileSink` writes to. */
export interface LogFile {
  readonly path: string;
  /** The descriptor of the open file, if there is one. */
  readonly fd: number | undefined;
  /** Makes room for one line or more. Throws the system's error. */
  makeRoom(lines: Buffer): Room;
}

/** A file without rotation, open for appending. */
export class PlainFile implements LogFile {
  readonly path: string;
  readonly fd: number;

  constructor(path: string, fd: number) {
    this.path = path;
    this.fd = fd;
  }

  makeRoom(lines: Buffer): Room {
    return { fd: this.fd, bytes: lines.length };
  }
}

/** How long the last lines of a process wait for a write that is still running. */
const LAST_WAIT_MS = 100;

const NEWLINE = 0x0a;

/**
 * Writes the log to a file. The lines of one turn are written together by the thread pool, because
 * a disk may be slow. If the disk is full, lines are lost and the process continues: the spare sink
 * gets the reason. It also gets the last lines if the process ends meanwhile.
 */
export class FileSink implements Sink {
  onLost = (_lines: number): void => {};
  readonly #file: LogFile;
  readonly #openSpare: (() => Sink) | undefined;
  readonly #waiting = new Waiting();
  #state: "idle" | "soon" | "writing" = "idle";
  /** The size of the file after the write that is running. */
  #sizeThen = 0;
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
    if (this.#state !== "idle") return;
    this.#state = "soon";
    setImmediate(() => this.#next());
  }

  flush(): void {
    if (this.#state === "writing") waitForSize(this.#file.fd!, this.#sizeThen);
    while (!this.#waiting.isEmpty) {
      const lines = this.#take();
      let written = 0;
      try {
        const fd = this.#file.fd ?? this.#file.makeRoom(lines).fd;
        while (written < lines.length) written += writeSync(fd, lines, written);
      } catch (error) {
        const rest = lines.subarray(written);
        this.#refuse(error as Error, rest);
        this.#spare?.write(rest.toString().trimStart(), "fatal");
      }
    }
    this.#spare?.flush();
  }

  #take(): Buffer {
    const lines = this.#waiting.take();
    return this.#end === "torn" ? Buffer.concat([Buffer.of(NEWLINE), lines]) : lines;
  }

  #next(): void {
    this.#state = "idle";
    while (!this.#waiting.isEmpty) {
      if (this.#begin(this.#take())) return;
    }
    // Lines that could not be written are reported when writing works again.
    const lost = this.#refused === undefined ? this.#waiting.takeLost() : 0;
    if (lost > 0) this.onLost(lost);
  }

  /** Begins a write. Returns whether it has begun. */
  #begin(lines: Buffer): boolean {
    try {
      const { fd, bytes } = this.#file.makeRoom(lines);
      if (bytes < lines.length) this.#waiting.putBack(lines.subarray(bytes));
      this.#sizeThen = fstatSync(fd).size + bytes;
      const chunk = lines.subarray(0, bytes);
      write(fd, chunk, 0, bytes, null, (error, written) => {
        if (error === null) this.#took(chunk, written);
        else this.#refuse(error, chunk);
        this.#next();
      });
      this.#state = "writing";
      return true;
    } catch (error) {
      this.#refuse(error as Error, lines);
      return false;
    }
  }

  /** A full disk takes a part of the lines. Only the next write returns the reason. */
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
    const ends = lines.filter((byte) => byte === NEWLINE).length;
    const lost = this.#end === "torn" ? ends - 1 : ends;
    if (this.#end === "part") this.#end = "torn";
    if (this.#refused === undefined) {
      this.#spare ??= this.#openSpare?.();
      const reason = `write ${this.#file.path}: ${errnoText(error)}`;
      this.#spare?.write(`${timestamp(Date.now())} write error: ${reason}\n`, "error");
    }
    this.#refused = (this.#refused ?? 0) + lost;
  }
}

/**
 * Blocks until the file has the size. Without the event loop, the size is the only sign of the
 * thread pool's progress.
 */
function waitForSize(fd: number, size: number): void {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  for (let ms = 0; ms < LAST_WAIT_MS && fstatSync(fd).size < size; ms++)
    Atomics.wait(cell, 0, 0, 1);
}
