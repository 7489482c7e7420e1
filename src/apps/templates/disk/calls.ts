/**
 * The calls on a file that the agent writes. Beside the file NAME there may be:
 *
 *   .NAME.quord-new-RANDOM   the next file, while it is written and checked
 *   .NAME.quord-reload       empty; it exists from before a rename until `reload` has succeeded
 *   .NAME.quord-old          the old file, while several files are renamed
 *   .NAME.quord-none         empty; it stands for an old file that did not exist
 *   .NAME.quord-undo         empty; while any file of a group has it, the old files are valid
 *   .NAME.quord-unstaged     while the file is staged: what was there before (`file-unstaged.ts`)
 *   .NAME.quord-agent        empty; its time tells which agent has made it (`claim.ts`)
 *   .NAME.quord-files        for a folder: what the agent has written there (`manifest.ts`)
 *
 * No such name matches `*.conf` or the like in a shell or in glob(3), which skip a leading dot.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs/promises";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { equalBytes } from "../../../common/base/index.ts";
import { makeDirectoriesInPool, syncFolderOf } from "../../../common/files/index.ts";
import { system } from "../../../common/system/index.ts";
import type { Access, FileState } from "./target.ts";

/** Any key may hold a password, and the agent cannot tell which ones do. */
const NEW_FILE_MODE = 0o600;
const NEW_FOLDER_MODE = 0o755;
/** How far in the past the random time of a marker may be. */
const STAMP_SECONDS = 365 * 24 * 3600;
/** The coarsest clock of a file system. */
const CLOCK_TICK_MS = 2_000;

export type Mark = "reload" | "undo" | "none" | "agent" | "unstaged";

/** Whether a name within a folder is that of one of the files above. */
export const isOwnName = (name: string): boolean => name.startsWith(".") && /\.quord-/i.test(name);

/** An ending for `beside` that no other process uses. */
export const newTemporaryName = (): string => `new-${randomBytes(6).toString("hex")}`;

/** The state that gives a file these bytes, and the wanted mode and owner. */
export function nextState(
  before: FileState | undefined,
  bytes: Uint8Array,
  access: Access,
): FileState {
  // On Windows a mode can only make the file read-only, and then no rename could replace it.
  const wanted = system.hasFileModes ? access.mode : undefined;
  const { uid = before?.uid, gid = before?.gid } = access;
  return { bytes, mode: wanted ?? before?.mode ?? newModeOf(access), uid, gid };
}

/** An owner such as `:shop` or `root:shop` has no purpose unless that group can read the file. */
function newModeOf({ uid = 0, gid = 0 }: Access): number {
  return uid === 0 && gid !== 0 ? 0o640 : NEW_FILE_MODE;
}

export function isSameState(before: FileState | undefined, after: FileState): boolean {
  const { bytes, mode, uid, gid } = after;
  const hasSameAccess = before?.mode === mode && before.uid === uid && before.gid === gid;
  return hasSameAccess && equalBytes(before.bytes, bytes);
}

/** Makes the folder of a file, and removes the file's temporary files, also those of killed agents. */
export async function removeTemporaries(path: string): Promise<void> {
  const [folder, start] = [dirname(path), basename(beside(path, "new-"))];
  await makeFolder(folder);
  const names = (await fs.readdir(folder)).filter((name) => name.startsWith(start));
  await Promise.all(names.map((name) => removeAll(join(folder, name))));
}

export function removeAll(path: string): Promise<void> {
  return fs.rm(path, { force: true, recursive: true });
}

/** Saves a file as a hard link, or as a copy if the file system has none. */
export function linkOrCreate(path: string, copy: string, state: FileState): Promise<void> {
  return fs.link(path, copy).catch(() => create(copy, state));
}

export function isMissing(path: string): Promise<boolean> {
  return fs.stat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "ENOENT",
  );
}

/**
 * A text that changes whenever one of the files does, without reading them. Undefined if a file is
 * missing, or so new that a further write could get the same time.
 */
export async function fingerprintOf(paths: readonly string[]): Promise<string | undefined> {
  const all = await Promise.all(paths.map((path) => fs.stat(path).catch(() => undefined)));
  const settled = Date.now() - CLOCK_TICK_MS;
  if (all.some((stats) => stats === undefined || stats.ctimeMs > settled)) return undefined;
  return all.map((stats) => [stats!.ino, stats!.size, stats!.mtimeMs, stats!.ctimeMs]).join();
}

export async function hasMark(path: string, name: Mark): Promise<boolean> {
  return (await fs.stat(beside(path, name)).catch(ifMissing)) !== undefined;
}

export async function mark(path: string, name: Mark): Promise<void> {
  const options = { flag: "wx", mode: NEW_FILE_MODE };
  if (!(await hasMark(path, name))) await fs.writeFile(beside(path, name), "", options);
  await syncFolderOf(path);
}

export async function unmark(path: string, name: Mark): Promise<void> {
  if (!(await hasMark(path, name))) return;
  await fs.rm(beside(path, name), { force: true });
  await syncFolderOf(path);
}

/** What tells a marker from an earlier one of its name; undefined if there is none. */
export async function stampOf(path: string, name: Mark): Promise<number | undefined> {
  return (await fs.lstat(beside(path, name)).catch(ifMissing))?.mtimeMs;
}

/**
 * Makes a marker anew, without a sync, and resolves with its `stampOf`. Its time is random, because
 * two markers can get the same inode within one tick of the file system's clock.
 */
export async function remark(path: string, name: Mark): Promise<number> {
  await fs.rm(beside(path, name), { force: true });
  await using file = await fs.open(beside(path, name), "wx", NEW_FILE_MODE);
  // Every file system keeps even seconds, so none can round the time after it was read here.
  const seconds = 2 * Math.floor((Date.now() / 1000 - Math.random() * STAMP_SECONDS) / 2);
  await file.utimes(seconds, seconds);
  return (await file.stat()).mtimeMs;
}

/** New folders ignore the umask, which could hide a file from those whom `owner` and `mode` name. */
export async function makeFolder(folder: string): Promise<void> {
  const first = await makeDirectoriesInPool(folder, NEW_FOLDER_MODE);
  if (first === undefined) return;
  for (let made = folder; made.startsWith(first); made = dirname(made))
    await fs.chmod(made, (await fs.stat(made)).mode | NEW_FOLDER_MODE);
}

export function beside(path: string, ending: string): string {
  return join(dirname(path), `.${basename(path)}.quord-${ending}`);
}

/** As `realpath`, but the file, and the file that a link names, need not exist. */
export async function followLinks(path: string): Promise<string> {
  const real = await fs.realpath(path).catch(ifMissing);
  if (real !== undefined) return real;
  const link = await fs.readlink(path).catch(ifMissing);
  if (link === undefined) return resolve(path);
  // `resolve` would remove `..` without following links, which could lead into an endless loop.
  return followLinks(isAbsolute(link) ? link : `${await fs.realpath(dirname(path))}/${link}`);
}

export async function stateOf(path: string): Promise<FileState | undefined> {
  const stats = await fs.stat(path).catch(ifMissing);
  if (stats === undefined) return undefined;
  if (!stats.isFile()) throw new Error(`${path} is not a regular file`);
  const { mode, uid, gid } = stats;
  return { bytes: await fs.readFile(path), mode: mode & 0o7777, uid, gid };
}

/**
 * Creates and syncs a new file. It is created with the mode 0600, so that no other user can open it
 * before it has its final owner and mode. With `firstPath`, it is created there and moved at once,
 * so that it has what that folder hands down, such as the group of a setgid folder.
 */
export async function create(
  path: string,
  { bytes, mode, uid = -1, gid = -1 }: FileState,
  firstPath = path,
): Promise<void> {
  const file = await fs.open(firstPath, "wx", 0o600);
  try {
    if (firstPath !== path) await fs.rename(firstPath, path);
    await file.writeFile(bytes);
    // A unit with SystemCallFilter=~@privileged is killed even for a chown that changes nothing.
    const made = await file.stat();
    if (![-1, made.uid].includes(uid) || ![-1, made.gid].includes(gid)) await file.chown(uid, gid);
    await file.chmod(mode);
    await file.sync();
  } catch (error) {
    // Calls on an open file do not name it in their errors.
    throw Object.assign(error as Error, { path });
  } finally {
    await file.close();
  }
}

export function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
