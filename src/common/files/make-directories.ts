import { mkdirSync, type Stats, statSync } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";

/**
 * Creates a directory and its missing parents. Returns the topmost new one as an absolute path;
 * undefined when all existed. Throws the system's error.
 *
 * Node's `recursive` option takes every ENOENT for a missing parent. It retries for ever if the
 * parent does exist, as in /proc, and in a volume whose directory was deleted.
 */
export async function makeDirectoriesInPool(
  given: string,
  mode = 0o777,
): Promise<string | undefined> {
  const path = resolve(given);
  const isThere = async (): Promise<boolean> => isDirectory(path, await stat(path).catch(absent));
  if (await isThere()) return undefined;
  const first = await makeDirectoriesInPool(parentOf(path), mode);
  try {
    await mkdir(path, { mode });
  } catch (error) {
    if (isTaken(error) && (await isThere())) return first;
    throw error;
  }
  return first ?? path;
}

/**
 * As `makeDirectoriesInPool`, but synchronous: for a tool, or a program that does not serve yet.
 */
export function makeDirectories(given: string, mode = 0o777): string | undefined {
  const path = resolve(given);
  const isThere = (): boolean => isDirectory(path, statSync(path, { throwIfNoEntry: false }));
  if (isThere()) return undefined;
  const first = makeDirectories(parentOf(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    if (isTaken(error) && isThere()) return first;
    throw error;
  }
  return first ?? path;
}

/** The parent of a missing directory. Throws for a root, such as a drive that does not exist. */
function parentOf(path: string): string {
  if (dirname(path) === path) throw mkdirError("ENODEV", path);
  return dirname(path);
}

/** Whether `mkdir` failed because the path exists: another process may have just created it. */
const isTaken = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === "EEXIST";

function absent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
}

/** False when nothing exists at the path. Throws when something else than a directory does. */
function isDirectory(path: string, stats: Stats | undefined): boolean {
  if (stats === undefined || stats.isDirectory()) return stats !== undefined;
  throw mkdirError("ENOTDIR", path);
}

function mkdirError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code, syscall: "mkdir", path });
}
