/**
 * Writes a patch into a folder. An installation, its undoing and the copy for a check all use this.
 *
 * No link is followed: each step looks at the folders above its name first. This assumes that
 * nobody puts a link there between that look and the write, so only trusted users may write the
 * folder. A patch may be interrupted and applied again.
 */
import { hash, randomBytes } from "node:crypto";
import type { Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { quoteText } from "../../common/base/index.ts";
import { syncFolderOf } from "../../common/files/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { ifMissing, inBatches, makeFolders } from "./calls.ts";
import {
  ABSENT,
  assertKnown,
  type FileState,
  isAlready,
  type Patch,
  type Permissions,
} from "./file-state.ts";
import { NEW_FOLDER, SETGID } from "./permissions.ts";
import { pathOf, type Place } from "./place.ts";
import { Scanner } from "./scanner.ts";
import { parentOf, ROOT } from "./tree.ts";

/**
 * A new file has this name, and a random ending, until its rename. It is made in the target, since
 * no rename crosses a mount point, and so that it gets the group, ACL and label of its folder.
 * The hash tells it from the new files of another target in the same folder.
 */
function temporaryOf({ root, fileName = "" }: Place): string {
  return `.quord-new-${hash("sha256", `${root}/${fileName}`).slice(0, 8)}-`;
}

interface PatchOptions {
  readonly isDurable: boolean;
}

/** Changes the names of a patch whose files are written. */
export type Install = () => Promise<void>;

export async function applyPatch(place: Place, patch: Patch, options: PatchOptions): Promise<void> {
  const install = await preparePatch(place, patch, options);
  await install();
}

/** Writes all new files under temporary names, so that a full disk changes no name. */
export async function preparePatch(
  place: Place,
  patch: Patch,
  { isDurable }: PatchOptions,
): Promise<Install> {
  const found = await new Scanner().scan(place, patch.keys());
  const due: [string, FileState][] = [];
  await eachInSlices(patch, ([name, state]) => {
    assertKnown(found.get(name)!);
    if (!isAlready(found.get(name)!, state)) due.push([name, state]);
  });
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

  const temporary = temporaryOf(place);
  const temporaries = new Map<string, string>();
  const writing = inBatches(made, async ([name, state]) => {
    if (state.kind === "folder") return;
    let folder = parentOf(name);
    while (found.get(folder)!.kind !== "folder" || !staysFolder(folder, patch))
      folder = parentOf(folder);
    const path = join(pathOf(place, folder), temporary + randomBytes(8).toString("hex"));
    temporaries.set(name, path);
    await create(path, state, { isDurable }).catch((error: Error) => {
      // Calls on an open file do not name it, and the temporary name would not help a person.
      throw Object.assign(error, { path: pathOf(place, name) });
    });
  });
  await writing.catch(async (error: unknown) => {
    // The undo of another target may need their space.
    await inBatches(temporaries.values(), (path) => fs.unlink(path).catch(() => {}));
    throw error;
  });

  return async () => {
    for (const [name, state] of due.toReversed()) {
      if (name === ROOT || !needsClearing(found.get(name)!, state)) continue;
      if (await clear(pathOf(place, name), found.get(name)!, state)) found.set(name, ABSENT);
    }
    for (const [name, { kind }] of made) {
      await ensureFolder(kind === "folder" ? name : parentOf(name));
      if (kind !== "folder") await fs.rename(temporaries.get(name)!, pathOf(place, name));
    }
    if (!isDurable || due.length === 0) return;
    const folders = [...found].filter(([, { kind }]) => kind === "folder");
    await inBatches(folders, ([name]) => syncFolderOf(join(pathOf(place, name), temporary)));
    if (patch.has(ROOT)) await syncFolderOf(place.root);
  };
}

/** Removes the temporary files that an interrupted patch of these names has left. */
export async function removeTemporaries(place: Place, names: Iterable<string>): Promise<void> {
  const folders = await new Scanner().scan(place, new Set(Array.from(names, parentOf)));
  const temporary = temporaryOf(place);
  for (const [name, { kind }] of folders) {
    if (kind !== "folder") continue;
    const folder = pathOf(place, name);
    const left = (await fs.readdir(folder)).filter((one) => one.startsWith(temporary));
    await inBatches(left, (one) => fs.rm(join(folder, one), { force: true }));
  }
}

export function inTheWay(place: Place, name: string): Error {
  return new Error(`${quoteText(pathOf(place, name))} is in the way: move it away`);
}

function staysFolder(name: string, patch: Patch): boolean {
  return name === ROOT || (patch.get(name)?.kind ?? "folder") === "folder";
}

/** Whether something stands there that no rename replaces, and that the agent may remove. */
function needsClearing({ kind }: FileState, wanted: FileState): boolean {
  const isRenamedOver = wanted.kind === "file" || wanted.kind === "link";
  return kind === "folder" || (!isRenamedOver && (kind === "file" || kind === "link"));
}

/**
 * Removes what stands under a name, and resolves with whether the name is free. A folder that is
 * only no longer wanted stays if somebody else has a file in it, or has mounted something on it.
 */
async function clear(path: string, found: FileState, wanted: FileState): Promise<boolean> {
  if (found.kind === "folder") {
    const removal = fs.rmdir(path).then(() => true);
    return wanted.kind === "absent" ? removal.catch(() => false) : removal;
  }
  await fs.unlink(path).catch(ifMissing);
  return true;
}

/** A file begins with the mode 0600, so that no other user opens it before it has its owner. */
async function create(path: string, state: FileState, { isDurable }: PatchOptions): Promise<void> {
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
  try {
    await fs.mkdir(path, { mode });
  } catch (error) {
    // Another target in this folder may have made it meanwhile.
    if ((await fs.lstat(path).catch(() => undefined))?.isDirectory()) return;
    throw error;
  }
  const made = await fs.stat(path);
  if (needsChown(made, permissions)) await fs.chown(path, uid, gid);
  // A chmod by a user outside the folder's group would clear its setgid bit.
  const wanted = mode | (made.mode & SETGID);
  if ((made.mode & 0o7777) !== wanted) await fs.chmod(path, wanted);
}

/** A unit with SystemCallFilter=~@privileged is killed even for a chown that changes nothing. */
function needsChown(made: Stats, { uid = made.uid, gid = made.gid }: Permissions): boolean {
  return uid !== made.uid || gid !== made.gid;
}
