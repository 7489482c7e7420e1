import { open, stat } from "node:fs/promises";
import { join } from "node:path";
import { DamageError, systemErrorText } from "../../common/base/index.ts";
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { cannotSyncDirectory, flagsToSync } from "../../common/system/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { ProtoError } from "../../wire/proto/index.ts";
import { BoltError, type Db } from "../../storage/bolt/index.ts";
import {
  DiskError,
  type FileIo,
  LockError,
  lockFile,
  nodeFileIo,
  PageFile,
  readOnlyFileIo,
  runSlices,
} from "../../storage/disk/index.ts";
import { RevisionError, StoreError } from "../../storage/mvcc/index.ts";
import { WalError } from "../../storage/wal/index.ts";
import { Unsupported } from "../../state/apply/index.ts";
import type { Utl } from "./utl.ts";

const LOCK_RETRY_MS = 100;
/** Commands read each page once or twice, so a larger cache would not make them faster. */
export const CACHE_BYTES = 32 * 1024 * 1024;
/** The exit status if a database cannot be opened, as in etcdutl. */
const CANNOT_OPEN = 2;
/** The errors that damaged or unsupported files and failing disks cause. */
const FILE_ERRORS = [
  BoltError,
  DiskError,
  ProtoError,
  RevisionError,
  StoreError,
  Unsupported,
  WalError,
];

export interface OpenDatabase {
  readonly file: PageFile;
  readonly db: Db;
  /** The number of bytes read so far, for showing progress. */
  readonly bytesRead: () => number;
}

/** The path of the database in a data directory. */
export const databasePath = (dataDir: string) => join(dataDir, "member", "snap", "db");

/** Opens a database for reading, and closes it after `use`. Throws `Exit`. */
export async function readDatabase<T>(
  path: string,
  use: (opened: OpenDatabase) => Promise<T>,
  lock?: (fd: number) => Promise<void>,
): Promise<T> {
  await checkExists(path);
  const { io, bytesRead } = countingIo();
  const options = { io: { ...io, open: readOnlyFileIo.open }, cacheBytes: CACHE_BYTES };
  const status = lock === undefined ? EXIT.error : CANNOT_OPEN;
  const file = await openFile(path, lock === undefined ? options : { ...options, lock }, status);
  return withFile(file, async () => {
    if (file.sizeBytes === 0) throw new Exit(status, "invalid database");
    return use({ file, db: await openDb(file, status), bytesRead });
  });
}

function countingIo(): { readonly io: FileIo; readonly bytesRead: () => number } {
  let total = 0;
  const readSync: FileIo["readSync"] = (fd, bytes, offset) => {
    const count = nodeFileIo.readSync(fd, bytes, offset);
    total += count;
    return count;
  };
  // Without room in the system's cache, no byte is read twice, so the count shows the progress.
  return { io: { ...nodeFileIo, readSync, cacheRoomBytes: () => 0 }, bytesRead: () => total };
}

/** Opens a database for writing, and closes it after `use`. Throws `Exit`. */
export async function changeDatabase<T>(
  utl: Utl,
  path: string,
  use: (opened: OpenDatabase) => Promise<T>,
  { acceptsDamage = false }: { readonly acceptsDamage?: boolean } = {},
): Promise<T> {
  await checkExists(path);
  const { io, bytesRead } = countingIo();
  const lock = waitForLock(utl, path);
  const file = await openFile(
    path,
    { io, cacheBytes: CACHE_BYTES, lock, acceptsDamage },
    CANNOT_OPEN,
  );
  return withFile(file, async () => {
    const db = await openDb(file, CANNOT_OPEN);
    await runSlices(file, db.recoverFreePages());
    return use({ file, db, bytesRead });
  });
}

function openFile(
  path: string,
  options: Parameters<typeof PageFile.open>[1],
  status: number,
): Promise<PageFile> {
  return PageFile.open(path, options).catch((error: unknown) => {
    if (error instanceof LockError) throw new Exit(CANNOT_OPEN, error.message);
    exitOnFileError(error, { status });
  });
}

async function withFile<T>(file: PageFile, use: () => Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    return exitOnFileError(error);
  } finally {
    await file.close();
  }
}

async function openDb(file: PageFile, status: number): Promise<Db> {
  try {
    return await file.openDb();
  } catch (error) {
    if (error instanceof BoltError) throw new Exit(status, "invalid database");
    throw error;
  }
}

/**
 * Makes a function that locks an open file. If the file is in use, the function logs that,
 * waits for up to `--timeout` (0 is for ever), and then throws `LockError`.
 */
export function waitForLock(
  utl: Utl,
  path: string,
  logWait = (): void => utl.log("bbolt/db.go:239", "waiting for the lock on the db file", { path }),
): (fd: number) => Promise<void> {
  const { timeout } = utl.flags;
  const until = timeout === 0 ? Number.POSITIVE_INFINITY : performance.now() + timeout;
  return async (fd) => {
    for (let isWaiting = false; ; isWaiting = true) {
      try {
        return await lockFile(fd, path);
      } catch (error) {
        if (!(error instanceof LockError)) throw error;
        if (!isWaiting) logWait();
        if (performance.now() >= until) throw error;
      }
      await sleep(LOCK_RETRY_MS);
    }
  };
}

/**
 * Throws `Exit` with the reason if the file or the disk is at fault, and any other error unchanged.
 */
export function exitOnFileError(
  error: unknown,
  options: { readonly status?: number; readonly describe?: (reason: string) => string } = {},
): never {
  const { status = EXIT.error, describe = (reason) => reason } = options;
  if (error instanceof DamageError) {
    const reason = `the database file is damaged: ${error.message}. See docs/guides/damage.md`;
    throw new Exit(status, describe(reason));
  }
  const isFile = FILE_ERRORS.some((kind) => error instanceof kind);
  if (!isFile && (error as NodeJS.ErrnoException).syscall === undefined) throw error;
  throw new Exit(status, describe(systemErrorText(error as Error)));
}

export async function checkExists(path: string): Promise<void> {
  await stat(path).catch((error: NodeJS.ErrnoException) => {
    throw new Exit(EXIT.error, systemErrorText(error));
  });
}

/** Syncs a file or a directory to the disk. */
export async function syncPath(path: string): Promise<void> {
  try {
    const handle = await open(path, flagsToSync());
    await handle.sync().finally(() => handle.close());
  } catch (error) {
    if (!cannotSyncDirectory(error) || !(await stat(path)).isDirectory()) throw error;
  }
}
