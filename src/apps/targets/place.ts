/** Where a target is. */
import * as fs from "node:fs/promises";
import { basename, dirname, isAbsolute, join } from "node:path";
import { ifMissing } from "./calls.ts";
import type { Access } from "./permissions.ts";
import { ROOT } from "./tree.ts";

export interface TargetSpec {
  /** The file or folder. If this path is a symbolic link, the link stays, and is followed. */
  readonly path: string;
  readonly isFolder: boolean;
  readonly access: Access;
  /** Whether bytes that somebody else has written count as an edit, and need a reload. */
  readonly noticesEdits: boolean;
  /** The agent's directory for its own files. Undefined stands for `defaultStateDir`. */
  readonly stateDir: string | undefined;
}

/** A target with all links resolved. */
export interface Place {
  /** The folder of the name `ROOT`. */
  readonly root: string;
  /** For a single file, its name in `root`. That differs from its name in a tree behind a link. */
  readonly fileName: string | undefined;
}

export async function placeOf({ path, isFolder }: TargetSpec): Promise<Place> {
  const real = await followLinks(path);
  if (isFolder) return { root: real, fileName: undefined };
  return { root: dirname(real), fileName: basename(real) };
}

export function pathOf({ root, fileName }: Place, name: string): string {
  return name === ROOT ? root : join(root, fileName ?? name);
}

/** As `realpath`, but the file, its folders, and the file that a link names need not exist. */
export async function followLinks(path: string): Promise<string> {
  const real = await fs.realpath(path).catch(ifMissing);
  if (real !== undefined) return real;
  const link = await fs.readlink(path).catch(ifMissing);
  if (link === undefined)
    return path === dirname(path) ? path : join(await followLinks(dirname(path)), basename(path));
  // `join` would remove `..` without following links, which could lead into an endless loop.
  return followLinks(isAbsolute(link) ? link : `${await fs.realpath(dirname(path))}/${link}`);
}
