import { mkdirSync, type Stats, statSync } from "node:fs";
import { dirname, resolve } from "node:path";

/**
 * Creates a directory and its missing parents. Returns the topmost new one as an absolute path;
 * undefined when all existed. Throws the system's error.
 *
 * Node's `recursive` option takes every ENOENT for a missing parent. It repeats the call for ever
 * where the parent exists: in /proc, and in a volume whose directory was deleted.
 */
export function makeDirectories(path: string, mode = 0o777): string | undefined {
  return make(resolve(path), mode);
}

function make(path: string, mode: number): string | undefined {
  if (isDirectory(path)) return undefined;
  const first = make(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process has created the directory meanwhile.
    if ((error as NodeJS.ErrnoException).code === "EEXIST" && isDirectory(path)) return first;
    throw error;
  }
  return first ?? path;
}

/** False when nothing exists at the path. Throws when something else than a directory does. */
function isDirectory(path: string): boolean {
  const stats: Stats | undefined = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined || stats.isDirectory()) return stats !== undefined;
  const code = "ENOTDIR";
  throw Object.assign(new Error(`${code}: ${path}`), { code, syscall: "mkdir", path });
}
