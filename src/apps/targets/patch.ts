/**
 * Writes a patch into a folder. An installation, its undoing and the copy for a check all use this.
 *
 * No link is followed: each step looks at the folders above its name first. This assumes that
 * nobody puts a link there between that look and the write, so only trusted users may write the
 * folder. A patch may be interrupted and applied again.
 */
import { randomBytes } from "node:crypto";
import type { Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { quoteText } from "../../common/base/index.ts";
import { syncFolderOf } from "../../common/files/index.ts";
import { ifMissing, inBatches, makeFolders } from "./calls.ts";
import { type FileState, isAlready, type Patch, type Permissions } from "./file-state.ts";
import { NEW_FOLDER } from "./permissions.ts";
import { pathOf, type Place } from "./place.ts";
import { Scanner } from "./scanner.ts";
import { parentOf, ROOT } from "./tree.ts";

/**
 * A new file has this name, and a random ending, until its rename. It is made in the target, since
 * no rename crosses a mount point, and so that it gets the group, ACL and label of its folder.
 */
const TEMPORARY = ".quord-new-";
const SETGID = 0o2000;

/** All files are written before the first name changes, so a full disk changes none. */
export async function applyPatch(
  place: Place,
  patch: Patch,
  { isDurable }: { readonly isDurable: boolean },
): Promise<void> {
  const found = await new Scanner().scan(place, patch.keys());
  const due = [...patch].filter(([name, state]) => !isAlready(found.get(name)!, state));
  // In this order a folder stands before what it has.
  due.sort(([a], [b]) => (a < b ? -1 : 1));
  const made = due.filter(([, { kind }]) => kind !== "absent");
  const ensureFolder = async (name: string): Promise<void> => {
    const { kind } = found.get(name)!;
    if (kind === "folder") return;
    if (kind !== "absent") throw inTheWay(place, name);
    if (name === ROOT) await makeFolders(dirname(place.root), NEW_FOLDER.mode);
    else await ensureFolder(parentOf(name));
    const wanted = patch.get(name);
    const permissions = wanted?.kind === "folder" ? wanted.permissions : NEW_FOLDER;
    await makeFolder(pathOf(place, name), permissions);
    found.set(name, { kind: "folder", permissions });
  };
  if (made.length > 0) await ensureFolder(ROOT);

  const temporaries = new Map<string, string>();
  await inBatches(made, async ([name, state]) => {
    if (state.kind === "folder") return;
    let folder = parentOf(name);
    while (found.get(folder)!.kind !== "folder" || !staysFolder(folder, patch))
      folder = parentOf(folder);
    const path = join(pathOf(place, folder), TEMPORARY + randomBytes(8).toString("hex"));
    temporaries.set(name, path);
    await create(path, state, { isDurable }).catch((error: Error) => {
      // Calls on an open file do not name it, and the temporary name would not help a person.
      throw Object.assign(error, { path: pathOf(place, name) });
    });
  });

  for (const [name, state] of due.toReversed()) {
    if (name !== ROOT && (await clear(pathOf(place, name), found.get(name)!, state)))
      found.set(name, { kind: "absent" });
  }
  for (const [name, { kind }] of made) {
    await ensureFolder(kind === "folder" ? name : parentOf(name));
    if (kind !== "folder") await fs.rename(temporaries.get(name)!, pathOf(place, name));
  }
  if (!isDurable || due.length === 0) return;
  const folders = [...found].filter(([, { kind }]) => kind === "folder");
  await inBatches(folders, ([name]) => syncFolderOf(join(pathOf(place, name), TEMPORARY)));
  if (patch.has(ROOT)) await syncFolderOf(place.root);
}

/** Removes the temporary files that an interrupted `applyPatch` of these names has left. */
export async function removeTemporaries(place: Place, names: Iterable<string>): Promise<void> {
  const folders = await new Scanner().scan(place, new Set(Array.from(names, parentOf)));
  for (const [name, { kind }] of folders) {
    if (kind !== "folder") continue;
    const folder = pathOf(place, name);
    const left = (await fs.readdir(folder)).filter((one) => one.startsWith(TEMPORARY));
    await inBatches(left, (one) => fs.rm(join(folder, one), { force: true }));
  }
}

export function inTheWay(place: Place, name: string): Error {
  return new Error(`${quoteText(pathOf(place, name))} is in the way: move it away`);
}

function staysFolder(name: string, patch: Patch): boolean {
  return name === ROOT || (patch.get(name)?.kind ?? "folder") === "folder";
}

/**
 * Removes what no rename can replace, and resolves with whether the name is free. A folder that is
 * only no longer wanted stays if somebody else has a file in it, or has mounted something on it.
 */
async function clear(path: string, found: FileState, wanted: FileState): Promise<boolean> {
  if (found.kind === "folder") {
    const removal = fs.rmdir(path).then(() => true);
    return wanted.kind === "absent" ? removal.catch(() => false) : removal;
  }
  const isRenamedOver = wanted.kind === "file" || wanted.kind === "link";
  if (isRenamedOver || found.kind === "absent" || found.kind === "other") return false;
  await fs.unlink(path).catch(ifMissing);
  return true;
}

/** A file begins with the mode 0600, so that no other user opens it before it has its owner. */
async function create(
  path: string,
  state: FileState,
  { isDurable }: { readonly isDurable: boolean },
): Promise<void> {
  if (state.kind === "link") return fs.symlink(state.text, path);
  if (state.kind !== "file") return;
  await using file = await fs.open(path, "wx", 0o600);
  await file.writeFile(state.bytes);
  const { mode, uid = -1, gid = -1 } = state.permissions;
  if (needsChown(await file.stat(), state.permissions)) await file.chown(uid, gid);
  await file.chmod(mode);
  if (isDurable) await file.sync();
}

/** The umask does not count, since it could hide a file from those whom `owner` and `mode` name. */
async function makeFolder(path: string, permissions: Permissions): Promise<void> {
  const { mode, uid = -1, gid = -1 } = permissions;
  await fs.mkdir(path, { mode });
  const made = await fs.stat(path);
  if (needsChown(made, permissions)) await fs.chown(path, uid, gid);
  await fs.chmod(path, mode | (made.mode & SETGID));
}

/** A unit with SystemCallFilter=~@privileged is killed even for a chown that changes nothing. */
function needsChown(made: Stats, { uid = made.uid, gid = made.gid }: Permissions): boolean {
  return uid !== made.uid || gid !== made.gid;
}
