/** Decides the mode and the owner of a file. */
import type { Owner, PathMatcher } from "../../common/files/index.ts";
import { system } from "../../common/system/index.ts";
import type { FileState, Permissions } from "./file-state.ts";

/** Any key may hold a password, and the agent cannot tell which ones do. */
const NEW_FILE_MODE = 0o600;
export const NEW_FOLDER: Permissions = { mode: 0o755 };
export const SETGID = 0o2000;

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

/** Only root can give a file to another user. Any other agent writes a new file of its own. */
export function mayGive(permissions: Permissions | undefined): Permissions | undefined {
  const self = process.geteuid?.() ?? 0;
  return self === 0 || (permissions?.uid ?? self) === self ? permissions : undefined;
}

/**
 * An old state without the user or group that this agent cannot give it again, so that no undo
 * fails for good. The mode reveals nothing to the agent's own group that the agent could not read.
 */
export function restorable(state: FileState): FileState {
  const self = process.geteuid?.() ?? 0;
  if (self === 0 || (state.kind !== "file" && state.kind !== "folder")) return state;
  const { mode, uid, gid } = state.permissions;
  const permissions = {
    mode,
    uid: uid === self ? uid : undefined,
    gid: process.getgroups!().find((group) => group === gid),
  };
  return { ...state, permissions };
}

/** An owner such as `:shop` or `root:shop` has no purpose unless that group can read the file. */
function newModeOf({ uid = 0, gid = 0 }: Access): number {
  return uid === 0 && gid !== 0 ? 0o640 : NEW_FILE_MODE;
}
