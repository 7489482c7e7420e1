/**
 * Distinguishes a removed folder from one whose network share was unmounted. In the second case
 * nothing may be written: the files would land on the local disk under the mount point, and be
 * hidden when the share is mounted again.
 */
import { realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";

/** Where a folder was when it was last seen. */
export interface FolderLocation {
  readonly folder: Identity;
  readonly parentPath: string;
  /** The directories that contain the folder, from its parent up. */
  readonly above: readonly Identity[];
}

interface Identity {
  readonly dev: bigint;
  readonly ino: bigint;
}

export type MountStatus =
  | { readonly kind: "there"; readonly place: FolderLocation }
  /** The folder has never been seen, or was removed while its parent stayed. It may be created. */
  | { readonly kind: "absent" }
  | { readonly kind: "unmounted" };

/**
 * Checks whether the folder is still mounted. This costs one system call while the folder stays
 * where it was. Rejects with the system's error.
 */
export async function lookAt(path: string, seen: FolderLocation | undefined): Promise<MountStatus> {
  const folder = await identityOf(path);
  if (folder === undefined) {
    return { kind: seen === undefined || (await isRemovedAlone(seen)) ? "absent" : "unmounted" };
  }
  if (seen !== undefined && isSame(folder, seen.folder)) return { kind: "there", place: seen };
  // A remounted share may get a new device number, but never that of a directory above it. Such a
  // number means that the path now leads to the bare mount point.
  const isUncovered =
    folder.dev !== seen?.folder.dev && seen?.above.some(({ dev }) => dev === folder.dev) === true;
  return isUncovered
    ? { kind: "unmounted" }
    : { kind: "there", place: await placeOf(path, folder) };
}

async function isRemovedAlone({
  folder,
  parentPath,
  above: [parent],
}: FolderLocation): Promise<boolean> {
  return parent?.dev === folder.dev && isSame(parent, await identityOf(parentPath));
}

async function placeOf(path: string, folder: Identity): Promise<FolderLocation> {
  const real = await realpath(path);
  const above: Identity[] = [];
  for (let inner = real; inner !== dirname(inner); inner = dirname(inner)) {
    above.push(await stat(dirname(inner), { bigint: true }));
  }
  return { folder, parentPath: dirname(real), above };
}

const identityOf = (path: string): Promise<Identity | undefined> =>
  stat(path, { bigint: true }).catch(unlessAbsent);

const isSame = (a: Identity, b: Identity | undefined): boolean =>
  a.dev === b?.dev && a.ino === b.ino;

/** Throws the error, unless it says that there is no such file. */
export function unlessAbsent(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}
