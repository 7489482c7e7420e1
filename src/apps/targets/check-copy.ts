/**
 * The copy of a target that a check sees. It lies in the agent's state folder, so a file that the
 * check refuses is never where a program could load it.
 *
 * For `/etc/nginx/nginx.conf` the copy is `check-RANDOM/root/etc/nginx/nginx.conf`. Each folder on
 * that way admits the users whom its original admits, and has a link to each other name in the
 * original. So `include mime.types` and `../ssl` work, also for a check of another user.
 */
import * as fs from "node:fs/promises";
import { basename, dirname, join, parse, relative, sep } from "node:path";
import { ifMissing, inBatches, removeAll } from "./calls.ts";
import type { Patch } from "./file-state.ts";
import type { Links } from "./links-thread.ts";
import { areMany, linkInThread, removeInThread } from "./links.ts";
import { applyPatch } from "./patch.ts";
import { NEW_FOLDER, SETGID } from "./permissions.ts";
import { followLinks, type Place } from "./place.ts";
import { STATE_MODE } from "./state-dir.ts";
import type { StateFolder } from "./state-folder.ts";
import { ROOT } from "./tree.ts";

/** A folder above the target's own gets no links if it has more names, as `/home` may have. */
const FAR_NEIGHBOURS_MAX = 1_000;

export interface CheckCopy {
  /** The copy of the folder, or of the single file. */
  readonly path: string;
  /** What stands for `/`. A path in the copy is that of its original, with this before it. */
  readonly base: string;
  remove(): Promise<void>;
}

/** A copy of the target with the patch in it. For a single file, the patch must have that file. */
export async function makeCheckCopy(
  place: Place,
  patch: Patch,
  state: StateFolder,
): Promise<CheckCopy> {
  // Nobody else may enter before each file within has its final mode.
  const top = await fs.mkdtemp(join(await fs.realpath(await state.make()), "check-"));
  const files: Links[] = [];
  const remove = async (): Promise<void> => {
    if (areMany(files)) await removeInThread(top);
    await removeAll(top);
  };
  try {
    const base = join(top, "root");
    // Validators go by the ending of the target, which the file behind a link may lack.
    const fileName = place.fileName && patch.keys().find((name) => name !== ROOT);
    const target = join(place.root, fileName ?? "");
    await copyWayTo(target, base, Infinity);
    const root = copyOf(place.root, base);
    if (fileName === undefined) {
      const skipped = await fs.realpath(await state.dir());
      await mirror({ root: place.root, skipped, files }, place.root, root).catch(ifMissing);
      await linkOrCopy(areMany(files) ? await linkInThread(files) : files);
    }
    await applyPatch({ root, fileName }, patch, { isDurable: false });
    await fs.chmod(top, STATE_MODE);
    return { path: copyOf(target, base), base, remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

const copyOf = (path: string, base: string): string =>
  join(base, path.slice(parse(path).root.length));

/** Makes the copies of the folders above `path`. */
async function copyWayTo(path: string, base: string, neighboursMax: number): Promise<void> {
  const folder = dirname(path);
  if (folder === path) return;
  await copyWayTo(folder, base, FAR_NEIGHBOURS_MAX);
  const copy = copyOf(folder, base);
  await fs.mkdir(copy);
  // A neighbour that cannot be listed or linked matters only if the check says so.
  const names = await fs.readdir(folder).catch(() => []);
  const others = names.length > neighboursMax ? [] : names.filter((it) => it !== basename(path));
  await inBatches(others, (it) => fs.symlink(join(folder, it), join(copy, it)).catch(() => {}));
  const mode = (await shareLike(folder, copy).catch(ifMissing)) ?? NEW_FOLDER.mode;
  await fs.chmod(copy, (mode & ~0o022) | 0o700);
}

/** Real paths. `skipped` is the agent's directory, which lies within a target such as a home. */
interface Original {
  readonly root: string;
  readonly skipped: string;
  /** Collects the regular files of each folder. */
  readonly files: Links[];
}

/** Copies the folders and the symbolic links. */
async function mirror(original: Original, folder: string, copy: string): Promise<void> {
  const all = await fs.readdir(folder, { withFileTypes: true });
  await fs.mkdir(copy, { mode: 0o700 });
  // Only root may read `lost+found`, which a mounted volume has.
  const skipped = dirname(original.skipped) === folder ? basename(original.skipped) : undefined;
  const entries = all.filter(({ name }) => name !== "lost+found" && name !== skipped);
  const names = entries.filter((entry) => entry.isFile()).map(({ name }) => name);
  original.files.push({ from: folder, to: copy, names });
  const links = entries.filter((entry) => entry.isSymbolicLink());
  // An editor or the program may have removed a temporary file since the listing.
  await inBatches(links, ({ name }) =>
    linkForCopy(original.root, join(folder, name))
      .then((text) => fs.symlink(text, join(copy, name)))
      .catch(ifMissing),
  );
  for (const { name } of entries.filter((entry) => entry.isDirectory()))
    await mirror(original, join(folder, name), join(copy, name)).catch(ifMissing);
  await fs.chmod(copy, (await shareLike(folder, copy)) | 0o700);
}

/** Files become hard links if they can. Those keep their owners and modes, and take no space. */
async function linkOrCopy(all: readonly Links[]): Promise<void> {
  for (const { from, to, names } of all) {
    await inBatches(names, (name) =>
      fs
        .link(join(from, name), join(to, name))
        .catch(() => copyFile(join(from, name), join(to, name)))
        .catch(ifMissing),
    );
  }
}

async function copyFile(from: string, to: string): Promise<void> {
  // A thread that has failed may have made the link, and the copy would then empty the original.
  await fs.rm(to, { force: true });
  await fs.copyFile(from, to);
  await fs.chmod(to, (await shareLike(from, to)) & 0o777);
}

/**
 * Gives a copy the owner of its original if that matters and the agent may, and resolves with the
 * mode that admits no further users: another group than the original's gets what all users had.
 */
async function shareLike(original: string, copy: string): Promise<number> {
  const { mode, uid, gid } = await fs.stat(original);
  const made = await fs.stat(copy);
  // A unit with SystemCallFilter=~@privileged is killed for a chown, so none is made without need.
  const matters = (mode & 0o004) === 0 || (mode & SETGID) !== 0;
  const isOther = uid !== made.uid || gid !== made.gid;
  const isDue = matters && isOther && process.geteuid?.() === 0;
  if (isDue) await fs.chown(copy, uid, gid).catch(() => {});
  if (gid === (isDue ? await fs.stat(copy) : made).gid) return mode;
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
