/** Questions about one entry of a folder. `real` is its absolute path. */
import { existsSync, opendirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { errnoText, type SystemError } from "../../../../common/base/index.ts";
import type { Repository } from "./repository.ts";

/** The files of file managers, and the backups, locks and swap files of editors. */
const CLUTTER: readonly RegExp[] = [
  /^(?:\.DS_Store|\._.+|Thumbs\.db)$/,
  /~$|^#.*#$|^\.#|^\..+\.sw[a-p]$|\.(?:bak|kate-swp|orig|rej|save|swp)$/,
];

export function isClutter(real: string): boolean {
  const name = basename(real);
  return CLUTTER.some((pattern) => pattern.test(name));
}

/** An archive of a repository has no index, but its `.gitmodules` still names the submodules. */
export function isSubmodule(real: string, repository: Repository | undefined): boolean {
  if (repository?.facts.index) return repository.entryOf(real)?.kind === "submodule";
  for (let top = dirname(real); ; top = dirname(top)) {
    const path = join(top, ".gitmodules");
    const text = existsSync(path) ? readFileSync(path, "utf8") : "";
    const named = [...text.matchAll(/^[ \t]*path[ \t]*=[ \t]*"?([^"\r\n]+)/gm)];
    if (named.some(([, inner]) => join(top, inner!.trim()) === real)) return true;
    if (top === dirname(top)) return false;
  }
}

/** An ignored folder may belong to another user, as the data of a container does. */
export function stateOfFolder(real: string): "empty" | "filled" | "unreadable" {
  try {
    using folder = opendirSync(real);
    return folder.readSync() === null ? "empty" : "filled";
  } catch {
    return "unreadable";
  }
}

/** The `what` of a `Problem`, for an entry that the system has not found or not opened. */
export function unreadable(path: string, error: SystemError, { isLink = false } = {}): string {
  if (error.code === "ENOENT" && isLink) return "is a link to nothing";
  // Node.js has replaced the bytes of the name, so it finds no such file.
  if (error.code === "ENOENT" && path.includes("\ufffd")) return "has a name that is not UTF-8";
  return `cannot be read: ${errnoText(error)}`;
}

export function isSystemError(error: unknown): error is SystemError {
  return error instanceof Error && "syscall" in error;
}
