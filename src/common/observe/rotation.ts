import { close, createReadStream, createWriteStream, open, openSync } from "node:fs";
import { readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { makeDirectories, makeDirectoriesInPool } from "../files/index.ts";
import { type LogFile, type WriteTarget, statOpenFile } from "./file-sink.ts";

/** When a log file is full, and what happens to full files. The names are lumberjack's. */
export interface Rotation {
  /** Size of a file in MiB; 0 means 100. */
  readonly maxsize: number;
  /** Days that full files are kept; 0 means forever. */
  readonly maxage: number;
  /** Full files that are kept; 0 means all. */
  readonly maxbackups: number;
  /** Names of full files have local time instead of UTC. */
  readonly localtime: boolean;
  /** Full files are compressed with gzip. */
  readonly compress: boolean;
}

export const ROTATION_DEFAULTS: Rotation = {
  maxsize: 0,
  maxage: 0,
  maxbackups: 0,
  localtime: false,
  compress: false,
};

const MEBIBYTE = 1024 * 1024;
const MAXSIZE_DEFAULT = 100;
const DAY_MS = 86_400_000;
const PACKED = ".gz";
const FIRST_MODE = 0o600;

const openFile = promisify(open);
const closeFile = promisify(close);

/**
 * A log file that is renamed when it is full: `etcd.log` becomes
 * `etcd-2026-11-25T18-12-33.123.log`.
 */
export class RotatingFile implements LogFile {
  readonly path: string;
  readonly #rotation: Rotation;
  readonly #bytesMax: number;
  #fd: number | undefined;
  #bytes = 0;
  #rotatedAtMs = 0;
  #tidying: Promise<void> | undefined;

  constructor(path: string, rotation: Rotation) {
    this.path = path;
    this.#rotation = rotation;
    this.#bytesMax = (rotation.maxsize || MAXSIZE_DEFAULT) * MEBIBYTE;
  }

  lastFd(): number {
    if (this.#fd !== undefined) return this.#fd;
    makeDirectories(dirname(this.path));
    return openSync(this.path, "a", FIRST_MODE);
  }

  async makeSpace(lines: Buffer): Promise<WriteTarget> {
    if (await this.#isMoved()) await this.#close();
    if (this.#fd === undefined) await this.#open(FIRST_MODE);
    // A line that is longer than the limit gets a file of its own.
    if (this.#bytes > 0 && this.#bytes + endOfLine(lines, 0) > this.#bytesMax) await this.#rotate();
    const bytes = this.#fitting(lines);
    this.#bytes += bytes;
    return { fd: this.#fd!, bytes };
  }

  /** Closes the file. Resolves when full files are compressed and old ones removed. */
  async close(): Promise<void> {
    await this.#close();
    await this.#tidying;
  }

  /**
   * The end of the last line that fits into the file. The first line is included even if it does
   * not fit.
   */
  #fitting(lines: Buffer): number {
    let end = endOfLine(lines, 0);
    while (end < lines.length) {
      const next = endOfLine(lines, end);
      if (this.#bytes + next > this.#bytesMax) break;
      end = next;
    }
    return end;
  }

  /** Whether another program, such as logrotate, has renamed or removed the open file. */
  async #isMoved(): Promise<boolean> {
    if (this.#fd === undefined) return false;
    const [own, named] = await Promise.all([
      statOpenFile(this.#fd),
      stat(this.path).catch(() => undefined),
    ]);
    return named?.ino !== own.ino || named.dev !== own.dev;
  }

  async #open(mode: number): Promise<void> {
    await makeDirectoriesInPool(dirname(this.path));
    this.#fd = await openFile(this.path, "a", mode);
    this.#bytes = (await statOpenFile(this.#fd)).size;
    this.#tidySoon();
  }

  /** Renames the file and opens a new one. */
  async #rotate(): Promise<void> {
    const { mode } = await statOpenFile(this.#fd!);
    await this.#close();
    // With the same millisecond in its name, a file would replace the one before it.
    this.#rotatedAtMs = Math.max(Date.now(), this.#rotatedAtMs + 1);
    await rename(this.path, this.#asideName(new Date(this.#rotatedAtMs)));
    await this.#open(mode & 0o777);
  }

  async #close(): Promise<void> {
    const fd = this.#fd;
    this.#fd = undefined;
    if (fd !== undefined) await closeFile(fd);
  }

  #asideName(now: Date): string {
    const offsetMs = this.#rotation.localtime ? now.getTimezoneOffset() * 60_000 : 0;
    const stamp = new Date(now.getTime() - offsetMs).toISOString().slice(0, -1);
    const { start, end } = this.#nameParts();
    return join(dirname(this.path), `${start}${stamp.replaceAll(":", "-")}${end}`);
  }

  #nameParts(): { start: string; end: string } {
    const end = extname(this.path);
    return { start: `${basename(this.path, end)}-`, end };
  }

  #tidySoon(): void {
    const { maxage, maxbackups, compress } = this.#rotation;
    if (maxage === 0 && maxbackups === 0 && !compress) return;
    this.#tidying = (this.#tidying ?? Promise.resolve()).then(() => this.#tidy().catch(() => {}));
  }

  /** Removes the files that are too many or too old, and compresses the others. */
  async #tidy(): Promise<void> {
    const { maxage, maxbackups, compress } = this.#rotation;
    const directory = dirname(this.path);
    const full = this.#fullFiles(await readdir(directory));
    const stamps = [...new Set(full.map(({ stamp }) => stamp))].toSorted().toReversed();
    const oldest = maxbackups > 0 ? stamps[maxbackups - 1] : undefined;
    const eldest = maxage > 0 ? Date.now() - maxage * DAY_MS : -Infinity;
    for (const { name, stamp, ms } of full) {
      const path = join(directory, name);
      if ((oldest !== undefined && stamp < oldest) || ms < eldest) await rm(path);
      else if (compress && !name.endsWith(PACKED)) await pack(path);
    }
  }

  #fullFiles(names: readonly string[]): { name: string; stamp: string; ms: number }[] {
    const { start, end } = this.#nameParts();
    return names.flatMap((name) => {
      const plain = name.endsWith(end + PACKED) ? name.slice(0, -PACKED.length) : name;
      if (!plain.startsWith(start) || !plain.endsWith(end)) return [];
      const stamp = plain.slice(start.length, plain.length - end.length);
      const parts = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(stamp);
      if (parts === null) return [];
      const ms = Date.parse(`${parts[1]}T${parts[2]}:${parts[3]}:${parts[4]}Z`);
      return [{ name, stamp, ms }];
    });
  }
}

function endOfLine(lines: Buffer, at: number): number {
  const end = lines.indexOf(0x0a, at);
  return end < 0 ? lines.length : end + 1;
}

async function pack(path: string): Promise<void> {
  const { mode } = await stat(path);
  const packed = path + PACKED;
  try {
    const { createGzip } = process.getBuiltinModule("node:zlib");
    await pipeline(createReadStream(path), createGzip(), createWriteStream(packed, { mode }));
  } catch (error) {
    await rm(packed, { force: true });
    throw error;
  }
  await rm(path);
}
