import { existsSync, readdirSync, type Stats, statSync, unlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import { makeDirectories } from "../../common/files/index.ts";
import { system } from "../../common/system/index.ts";
import { type FileIo, nodeFileIo, syncDirectory } from "./file-io.ts";

// <data-dir>/                       0700
//   member/                         0700
//     snap/db                       the database
//     snap/<term>-<index>.snap      position and members of a snapshot
//     snap/<index>.snap.db          a database that a leader sent, until it takes db's place
//     snap/tmp*, snap/db.tmp*       unfinished; removed at start
//     wal/<sequence>-<index>.wal    the log, unless --wal-dir gives it another directory

/** A file beside `member`, which exists while `quordutl takeover` exchanges the member's files. */
export const TAKEOVER_RECORD = "takeover.json";

/** The folder in a data directory in which a restore makes `member`. */
export const RESTORE_FOLDER = ".restoring";

/** The data directory cannot be used. The message says which directory, and why. */
export class DataDirError extends Error {}

/** Absolute paths. */
export interface DataDir {
  readonly path: string;
  readonly snap: string;
  readonly wal: string;
}

/** The paths, without touching the disk. An empty `walDir` means `member/wal`. */
export function dataDirPaths({ dataDir, walDir }: { dataDir: string; walDir: string }): DataDir {
  const path = resolve(dataDir);
  const wal = walDir === "" ? join(path, "member", "wal") : resolve(walDir);
  return { path, snap: join(path, "member", "snap"), wal };
}

/**
 * Creates missing directories, and checks that all are writable. Calls `warn` for each existing
 * directory on which its group or other users have any permission. Throws DataDirError.
 */
export async function prepareDataDir(options: {
  dataDir: string;
  walDir: string;
  warn: (text: string) => void;
  /** This process has used the directory already, so it may have put `member` aside itself. */
  isRunning?: boolean;
}): Promise<DataDir> {
  const paths = dataDirPaths(options);
  if (existsSync(join(paths.path, TAKEOVER_RECORD))) {
    throw new DataDirError(
      `the takeover of ${paths.path} is not finished: run "quordutl takeover" again`,
    );
  }
  if (!options.isRunning) refuseUnfinishedRestore(paths.path);
  const needed = [
    ["cannot access data directory", paths.path],
    ["cannot access member directory", join(paths.path, "member")],
    ["cannot access member directory", paths.snap],
    ["cannot write to WAL directory", paths.wal],
  ] as const;
  for (const [problem, path] of needed) {
    try {
      await prepareDirectory(path, options.warn);
    } catch (error) {
      throw new DataDirError(`${problem}: ${reasonOf(error, path)}`, { cause: error });
    }
  }
  return paths;
}

/**
 * Throws DataDirError if a restore has begun and not finished: the next line of a script, or a unit
 * after a reboot, would serve an empty store. A finished restore may leave its folder, too, but
 * then the folder is empty.
 */
export function refuseUnfinishedRestore(path: string): void {
  const restoring = join(path, RESTORE_FOLDER);
  if (existsSync(join(path, "member")) || !existsSync(restoring)) return;
  try {
    if (readdirSync(restoring).length === 0) return;
  } catch (error) {
    const problem = `cannot tell whether the restore into ${path} is finished`;
    throw new DataDirError(`${problem}: ${reasonOf(error, restoring)}`, { cause: error });
  }
  throw new DataDirError(
    `the restore into ${path} is not finished: it failed, was interrupted or is still running. ` +
      `Run it again with an intact snapshot or backup, or move the old "member" folder back. ` +
      `To start empty, delete ${restoring}`,
  );
}

/** Throws DataDirError if the data directory cannot be listed. A missing directory is no error. */
export function checkDataDir(path: string): void {
  try {
    readdirSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw new DataDirError(reasonOf(error, path), { cause: error });
  }
}

/** Removes temporary files that a crash left. The database must be locked. */
export async function removeUnfinished({ snap }: DataDir, io: FileIo = nodeFileIo): Promise<void> {
  const unfinished = (await io.readdir(snap)).filter((file) => /^(db\.)?tmp/.test(file));
  for (const file of unfinished) await io.unlink(join(snap, file));
  if (unfinished.length > 0) await syncDirectory(io, snap);
}

async function prepareDirectory(path: string, warn: (text: string) => void): Promise<void> {
  const first = makeDirectories(path, 0o700);
  if (first !== undefined) return syncNewDirectories(first, path);
  warnOfMode(path, statSync(path), warn);
  const probe = join(path, ".touch");
  writeFileSync(probe, "", { mode: 0o600 });
  unlinkSync(probe);
}

/** A new directory is durable when its parent is synced. */
async function syncNewDirectories(first: string, last: string): Promise<void> {
  for (let path = last; path.length >= first.length; path = dirname(path)) {
    await syncDirectory(nodeFileIo, dirname(path));
  }
}

function warnOfMode(path: string, stats: Stats, warn: (text: string) => void): void {
  const mode = stats.mode & 0o777;
  if (!system.hasFileModes || (mode & 0o077) === 0) return;
  warn(
    `directory ${path} has permission 0${mode.toString(8)}: other users may reach the data; ` +
      `chmod 700 is recommended`,
  );
}

/** The system's error text, with hints that it lacks. */
function reasonOf(error: unknown, path: string): string {
  const reason = systemErrorText(error as Error);
  const { code } = error as NodeJS.ErrnoException;
  if (code === "EACCES" || code === "EPERM") return reason + ownersOf(path);
  // Missing parents are created, so ENOENT means that the parent was deleted just now, or is a
  // directory such as /proc in which nothing can be created.
  if (code === "ENOENT") return `${reason} (its parent was deleted, or takes no files)`;
  return reason;
}

/**
 * A hint that names the owner of the directory, or of its nearest readable parent, if that is
 * another user.
 */
function ownersOf(path: string): string {
  if (!system.hasFileModes) return "";
  const user = process.geteuid?.();
  for (let at = resolve(path); ; at = dirname(at)) {
    const owner = uidOf(at);
    if (owner === undefined && at !== dirname(at)) continue;
    if (owner === undefined || owner === user) return "";
    return ` (${at} belongs to user ${owner}, this process to user ${user})`;
  }
}

function uidOf(path: string): number | undefined {
  try {
    return statSync(path).uid;
  } catch {
    return undefined;
  }
}
