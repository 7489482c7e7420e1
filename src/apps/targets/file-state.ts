/** What stands under one name on the disk, and how the agent stores that. */
import { isSameBytes } from "./tree.ts";

/** Without `uid` or `gid`, a new file gets what the system gives it. */
export interface Permissions {
  readonly mode: number;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
}

export type FileState =
  /** `last` is what this process has last seen under the name. */
  | { readonly kind: "absent"; readonly last?: Present | undefined }
  | { readonly kind: "file"; readonly permissions: Permissions; readonly bytes: Uint8Array }
  | { readonly kind: "folder"; readonly permissions: Permissions }
  /** `permissions` are those of the regular file that the link leads to, if it leads to one. */
  | { readonly kind: "link"; readonly text: string; readonly permissions?: Permissions | undefined }
  /** A socket, a device, or what could not be read. The agent never replaces it. */
  | { readonly kind: "other"; readonly error?: Error };

export interface Present {
  readonly kind: "file" | "folder";
  readonly permissions: Permissions;
}

/** The states that some names should get. */
export type Patch = ReadonlyMap<string, FileState>;

export const ABSENT: FileState = { kind: "absent" };

/** Throws the error of a name that could not be read, since it may have a file that must go. */
export function assertKnown(found: FileState): void {
  if (found.kind === "other" && found.error !== undefined) throw found.error;
}

/** Whether `found` needs no write to become `wanted`. An existing folder keeps its permissions. */
export function isAlready(found: FileState, wanted: FileState): boolean {
  if (found.kind === "link" && wanted.kind === "link") return found.text === wanted.text;
  if (found.kind !== "file" || wanted.kind !== "file") return found.kind === wanted.kind;
  const { mode, uid = found.permissions.uid, gid = found.permissions.gid } = wanted.permissions;
  return isSamePermissions(found.permissions, { mode, uid, gid }) && isSameBytes(found, wanted);
}

export function isSamePermissions(a: Permissions | undefined, b: Permissions | undefined): boolean {
  return a?.mode === b?.mode && a?.uid === b?.uid && a?.gid === b?.gid;
}

/** A state as JSON, such as `{"kind": "file", "permissions": {"mode": 420}, "base64": "…"}`. */
export type StoredState =
  | { readonly kind: "file"; readonly permissions: Permissions; readonly base64: string }
  | Exclude<FileState, { kind: "file" }>;

export function encodeState(state: FileState): StoredState {
  if (state.kind === "absent") return { kind: "absent" };
  if (state.kind !== "file") return state;
  const { kind, permissions, bytes } = state;
  return { kind, permissions, base64: bytes.toBase64() };
}

export function decodeState(stored: StoredState): FileState {
  if (stored.kind !== "file") return stored;
  const { kind, permissions, base64 } = stored;
  return { kind, permissions, bytes: Uint8Array.fromBase64(base64) };
}
