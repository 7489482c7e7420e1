/**
 * The patch that undoes a replacement, stored as lines such as this one:
 *
 *   {"name": "a.conf", "state": {"kind": "absent"}}
 */
import {
  decodeState,
  encodeState,
  type FileState,
  type Patch,
  type StoredState,
} from "./file-state.ts";
import { restorable } from "./permissions.ts";
import type { StateFolder } from "./state-folder.ts";

interface Line {
  readonly name: string;
  readonly state: StoredState;
}

export function saveUndo(folder: StateFolder, patch: Patch): Promise<void> {
  const lines = patch
    .entries()
    .map(([name, state]): Line => ({ name, state: encodeState(restorable(state)) }));
  return folder.write("old", lines);
}

/** Undefined if none is stored. */
export async function readUndo(folder: StateFolder): Promise<Patch | undefined> {
  if (!(await folder.has("old"))) return undefined;
  const patch = new Map<string, FileState>();
  await folder.read("old", ({ name, state }: Line) => patch.set(name, decodeState(state)));
  return patch;
}
