import fs from "node:fs";
import { join } from "node:path";
import { chargeBlocked, errnoText } from "../../common/base/index.ts";
import {
  cannotSyncDirectory,
  flagsToSync,
  releasePipeLock,
  retryWhileInUse,
} from "../../common/system/index.ts";

/**
 * All file calls of durable code, in one object, so that a test can make any of them fail. Errors
 * are those of Node, with `code` and `syscall`. Files are plain descriptors: they are cheaper than
 * FileHandle, and a child process can inherit them.
 */
export interface FileIo {
  open(path: string, flags: number, mode?: number): Promise<number>;
  close(fd: number): Promise<void>;
  /** Returns the bytes read into `bytes` from `position` on; 0 at the end of the file. */
  read(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  readSync(fd: number, bytes: Uint8Array, position: number): number;
  /**
   * Returns the bytes written. Fewer than requested mean a full disk; only the next call reports
   * it.
   */
  write(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  /**
   * As `write`, but blocks the event loop. `SegmentFile` uses it for small writes, and falls back
   * to `write` if it is missing.
   */
  writeSync?(fd: number, bytes: Uint8Array, position: number): number;
  /** Flushes a file or a directory to the disk (fdatasync). On macOS, libuv uses F_FULLFSYNC. */
  sync(fd: number): Promise<void>;
  truncate(fd: number, length: number): Promise<void>;
  size(fd: number): Promise<number>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Creates one directory; the parent must exist. */
  mkdir(path: string, mode: number): Promise<void>;
  readdir(path: string): Promise<string[]>;
  /** The inode number of a path or a descriptor. Without it, a deleted file goes unnoticed. */
  inode?(file: string | number): Promise<bigint | undefined>;
  /** About how many more bytes the system could keep in its cache of files. Without it, 0. */
  cacheRoomBytes?(): number;
}

/**
 * A read that takes longer than this has probably waited for the disk. Faster reads are not
 * charged, because the usual costs of a slice's steps include them.
 */
const CACHED_READ_MS = 0.05;

/** Node's file system. */
export const nodeFileIo: FileIo = {
  open: (path, flags, mode) => call((done) => fs.open(path, flags, mode, done)),
  close: (fd) => {
    releasePipeLock(fd);
    return call((done) => fs.close(fd, done));
  },
  read: (fd, bytes, position) =>
    call((done) => fs.read(fd, bytes, 0, bytes.length, position, done)),
  readSync: (fd, bytes, position) => {
    const begunMs = performance.now();
    const count = fs.readSync(fd, bytes, 0, bytes.length, position);
    const tookMs = performance.now() - begunMs;
    if (tookMs > CACHED_READ_MS) chargeBlocked(tookMs * 1e6);
    return count;
  },
  write: (fd, bytes, position) =>
    call((done) => fs.write(fd, bytes, 0, bytes.length, position, done)),
  writeSync: (fd, bytes, position) => fs.writeSync(fd, bytes, 0, bytes.length, position),
  sync: (fd) => call((done) => fs.fdatasync(fd, done)),
  truncate: (fd, length) => call((done) => fs.ftruncate(fd, length, done)),
  size: (fd) => call<fs.Stats>((done) => fs.fstat(fd, done)).then((stats) => stats.size),
  rename: (from, to) => retryWhileInUse(() => call((done) => fs.rename(from, to, done))),
  unlink: (path) => call((done) => fs.unlink(path, done)),
  mkdir: (path, mode) => call((done) => fs.mkdir(path, mode, done)),
  readdir: (path) => call((done) => fs.readdir(path, done)),
  inode: (file) =>
    call<fs.BigIntStats>((done) => {
      if (typeof file === "string") fs.stat(file, { bigint: true }, done);
      else fs.fstat(file, { bigint: true }, done);
    }).then((stats) => stats.ino),
  cacheRoomBytes: () => process.availableMemory(),
};

/** Opens every file for reading only, whatever flags the caller gives. */
export const readOnlyFileIo: FileIo = {
  ...nodeFileIo,
  open: (path) => nodeFileIo.open(path, fs.constants.O_RDONLY, 0),
};

type Done<T> = (error: NodeJS.ErrnoException | null, value?: T) => void;

function call<T>(start: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => (error ? reject(error) : resolve(value as T)));
  });
}

/** A file operation that failed. The message names the file, the offset and the system's error. */
export class DiskError extends Error {
  readonly path: string;
  /** The position in the file; undefined when the call was about the whole file. */
  readonly offset: number | undefined;
  /** The system's name of the error, such as ENOSPC. */
  readonly code: string;
  /** Whether a read has met a bad sector, or the end of a file that must be longer. */
  readonly isUnreadable: boolean;

  constructor(what: { path: string; offset?: number; doing: string; cause: unknown }) {
    const code = (what.cause as NodeJS.ErrnoException).code ?? "EIO";
    const reason = errnoText(what.cause as Error);
    const place = what.offset === undefined ? "" : ` at offset ${what.offset}`;
    super(`${what.doing} ${what.path}${place}: ${reason}`, { cause: what.cause });
    this.path = what.path;
    this.offset = what.offset;
    this.code = code;
    this.isUnreadable = what.doing === "read" && code === "EIO";
  }
}

/** Turns the error of a file call into a DiskError. */
export async function orDiskError<T>(
  call: Promise<T>,
  what: { readonly path: string; readonly doing: string; readonly offset?: number },
): Promise<T> {
  try {
    return await call;
  } catch (cause) {
    throw new DiskError({ ...what, cause });
  }
}

/** Reads until `bytes` is full. Throws DiskError, also at the end of the file. */
export async function readFully(
  io: FileIo,
  file: { readonly fd: number; readonly path: string },
  bytes: Uint8Array,
  position: number,
): Promise<void> {
  let done = 0;
  try {
    while (done < bytes.length) {
      const rest = done === 0 ? bytes : bytes.subarray(done);
      const count = await io.read(file.fd, rest, position + done);
      if (count === 0) throw new Error("the file ends here");
      done += count;
    }
  } catch (cause) {
    throw new DiskError({ path: file.path, offset: position + done, doing: "read", cause });
  }
}

/** Writes all of `bytes`, in several calls if needed. Throws DiskError. */
export async function writeFully(
  io: FileIo,
  file: { readonly fd: number; readonly path: string },
  bytes: Uint8Array,
  position: number,
): Promise<void> {
  let written = 0;
  try {
    while (written < bytes.length) {
      const rest = written === 0 ? bytes : bytes.subarray(written);
      const count = await io.write(file.fd, rest, position + written);
      if (count === 0) throw new Error("the system wrote nothing");
      written += count;
    }
  } catch (cause) {
    throw new DiskError({ path: file.path, offset: position + written, doing: "write", cause });
  }
}

/**
 * Creates a file or overwrites an existing one, syncs it, and returns its size in bytes. The caller
 * must sync the directory.
 */
export async function writeNewFile(
  io: FileIo,
  path: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<number> {
  const { O_WRONLY, O_CREAT, O_TRUNC } = fs.constants;
  const flags = O_WRONLY | O_CREAT | O_TRUNC;
  const fd = await orDiskError(io.open(path, flags, 0o600), { path, doing: "create" });
  try {
    let bytes = 0;
    for await (const chunk of chunks) {
      await writeFully(io, { fd, path }, chunk, bytes);
      bytes += chunk.length;
    }
    await orDiskError(io.sync(fd), { path, doing: "sync" });
    return bytes;
  } finally {
    await io.close(fd);
  }
}

/** Makes created, renamed and removed files of a directory durable. Throws DiskError. */
export async function syncDirectory(io: FileIo, path: string): Promise<void> {
  let fd: number | undefined;
  try {
    fd = await orDiskError(io.open(path, flagsToSync()), { path, doing: "open" });
    await orDiskError(io.sync(fd), { path, doing: "sync" });
  } catch (error) {
    if (!cannotSyncDirectory(error)) throw error;
  } finally {
    if (fd !== undefined) await io.close(fd);
  }
}

/** Renames a file within a directory, and makes that durable. Throws DiskError. */
export async function renameFile(
  io: FileIo,
  names: { readonly directory: string; readonly from: string; readonly to: string },
): Promise<void> {
  const path = join(names.directory, names.from);
  const target = join(names.directory, names.to);
  await orDiskError(io.rename(path, target), { path, doing: "rename" });
  await syncDirectory(io, names.directory);
}
