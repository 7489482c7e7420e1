/**
 * The copy of a target that a check sees. It lies in the agent's state folder, so a file that the
 * check refuses is never where a program could load it.
 *
 * For `/etc/nginx/nginx.conf` the copy is `check-RANDOM/nginx/nginx.conf`. Each neighbour in
 * `/etc/nginx` and in `/etc` is there as a link, so `include mime.types` and `../ssl` work.
 */
import type { Dirent } from "node:fs";
import * as fs from "node:fs/promises";
import { basename, dirname, join, relative, sep } from "node:path";
import { ifMissing, inBatches, removeAll } from "./calls.ts";
import type { Patch } from "./file-state.ts";
import { applyPatch } from "./patch.ts";
import { followLinks, type Place } from "./place.ts";
import { STATE_MODE } from "./state-dir.ts";
import type { StateFolder } from "./state-folder.ts";
import { ROOT } from "./tree.ts";

export interface CheckCopy {
  /** The copy of the folder, or of the single file. */
  readonly path: string;
  remove(): Promise<void>;
}

/** A copy of the target with the patch in it. For a single file, the patch must have that file. */
export async function makeCheckCopy(
  place: Place,
  patch: Patch,
  state: StateFolder,
): Promise<CheckCopy> {
  // Nobody else may enter before each file within has its final mode.
  const top = await fs.mkdtemp(join(await state.make(), "check-"));
  const remove = (): Promise<void> => removeAll(top);
  try {
    const root = join(top, basename(place.root) || "root");
    // Validators go by the ending of the target, which the file behind a link may lack.
    const fileName = place.fileName && patch.keys().find((name) => name !== ROOT);
    await linkNeighbours(dirname(place.root), top, basename(root));
    if (fileName === undefined) {
      const skipped = await fs.realpath(await state.dir());
      await mirror({ root: place.root, skipped }, place.root, root).catch(ifMissing);
    } else {
      await fs.mkdir(root);
      await fs.chmod(root, 0o755);
      await linkNeighbours(place.root, root, fileName);
    }
    await applyPatch({ root, fileName }, patch, { isDurable: false });
    const path = join(root, fileName ?? "");
    const isPrivate = fileName !== undefined && ((await fs.stat(path)).mode & 0o004) === 0;
    const around = fileName === undefined ? dirname(place.root) : place.root;
    if (isPrivate || (await isOpenToAll(around))) await fs.chmod(top, STATE_MODE);
    return { path, remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** A neighbour that cannot be listed or linked matters only if the check says so. */
async function linkNeighbours(folder: string, copy: string, except: string): Promise<void> {
  const names = await fs.readdir(folder).catch(() => []);
  const others = names.filter((name) => name !== except);
  await inBatches(others, (name) =>
    fs.symlink(join(folder, name), join(copy, name)).catch(() => {}),
  );
}

/** A file that all may read can still be private, through a folder above it. */
async function isOpenToAll(folder: string): Promise<boolean> {
  const stats = await fs.stat(folder).catch(ifMissing);
  if (stats !== undefined && (stats.mode & 0o001) === 0) return false;
  return folder === dirname(folder) || isOpenToAll(dirname(folder));
}

/** Real paths. `skipped` is the agent's directory, which lies within a target such as a home. */
interface Original {
  readonly root: string;
  readonly skipped: string;
}

/** Files become hard links if they can. Those keep their owners and modes, and take no space. */
async function mirror(original: Original, folder: string, copy: string): Promise<void> {
  const all = await fs.readdir(folder, { withFileTypes: true });
  await fs.mkdir(copy, { mode: 0o700 });
  // Only root may read `lost+found`, which a mounted volume has.
  const entries = all.filter(
    ({ name }) => name !== "lost+found" && join(folder, name) !== original.skipped,
  );
  // An editor or the program may have removed a temporary file since the listing.
  await inBatches(entries, (it) => mirrorFile(original, it, join(copy, it.name)).catch(ifMissing));
  for (const { name } of entries.filter((entry) => entry.isDirectory()))
    await mirror(original, join(folder, name), join(copy, name)).catch(ifMissing);
  await fs.chmod(copy, (await modeForCopy(folder, copy)) | 0o700);
}

async function mirrorFile({ root }: Original, entry: Dirent, to: string): Promise<void> {
  const from = join(entry.parentPath, entry.name);
  if (entry.isFile()) await fs.link(from, to).catch(() => copyFile(from, to));
  else if (entry.isSymbolicLink()) await fs.symlink(await linkForCopy(root, from), to);
}

async function copyFile(from: string, to: string): Promise<void> {
  await fs.copyFile(from, to);
  await fs.chmod(to, (await modeForCopy(from, to)) & 0o777);
}

/** A copy may belong to another group than its original. That group gets what all users had. */
async function modeForCopy(original: string, copy: string): Promise<number> {
  const { mode, gid } = await fs.stat(original);
  if (gid === (await fs.stat(copy)).gid) return mode;
  return (mode & ~0o070) | ((mode & 0o007) << 3);
}

/**
 * A link to a file within the folder must lead to that file's copy, even if it is absolute, or
 * the check would see the old file. Any other link must lead to the same place as before.
 */
async function linkForCopy(root: string, link: string): Promise<string> {
  const real = await followLinks(link).catch(() => undefined);
  if (real === undefined) return fs.readlink(link);
  const isWithin = (real + sep).startsWith(root + sep);
  return isWithin ? relative(dirname(link), real) || "." : real;
}
