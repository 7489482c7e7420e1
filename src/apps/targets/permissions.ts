/** Decides the mode and the owner of a file. */
import type { Owner, PathMatcher } from "../../common/files/index.ts";
import { system } from "../../common/system/index.ts";
import type { Permissions } from "./file-state.ts";

/** Any key may hold a password, and the agent cannot tell which ones do. */
const NEW_FILE_MODE = 0o600;
export const NEW_FOLDER: Permissions = { mode: 0o755 };

/** The modes and the owner that an entry asks for. What it leaves out stays as in the old file. */
export interface Access extends Partial<Owner> {
  /** The last one that matches a file's name counts. */
  readonly modes: readonly { readonly matches: PathMatcher; readonly mode: number }[];
}

/** The file that had the name before. */
export interface OldFile {
  readonly permissions: Permissions | undefined;
  /** Whether its tree asked for the executable bits. Bits that a person has set stay. */
  readonly isExecutable: boolean;
}

export function permissionsOf(
  { name, isExecutable }: { readonly name: string; readonly isExecutable: boolean },
  old: OldFile,
  access: Access,
): Permissions {
  const { uid = old.permissions?.uid, gid = old.permissions?.gid } = access;
  let mode = old.permissions?.mode ?? newModeOf(access);
  // On Windows a mode can only make the file read-only, and then no rename could replace it.
  if (!system.hasFileModes) return { mode, uid, gid };
  if (old.isExecutable && !isExecutable) mode &= ~0o111;
  mode = access.modes.findLast(({ matches }) => matches(name))?.mode ?? mode;
  // As in Git, whoever may read an executable file may run it.
  if (isExecutable && !mayExecute(mode)) mode |= (mode & 0o444) >> 2;
  return { mode, uid, gid };
}

export function mayExecute(mode: number): boolean {
  return (mode & 0o111) !== 0 || !system.hasFileModes;
}

/** An owner such as `:shop` or `root:shop` has no purpose unless that group can read the file. */
function newModeOf({ uid = 0, gid = 0 }: Access): number {
  return uid === 0 && gid !== 0 ? 0o640 : NEW_FILE_MODE;
}
