/** Reads the keys that are to be edited, and saves the edits. */
import { bytesToKey, counted } from "../../../../common/base/index.ts";
import type { EditJson, RowJson, Saved } from "../../../console/api/folder/folder-types.ts";
import { toast } from "../../parts/toast.tsx";
import { Problem, problemOf, send } from "../../shell/api.ts";
import { type KeyJson, keyOf, valueOf } from "../../shell/bytes.ts";
import { UserStore } from "../../shell/user-state.ts";
import { readKey, readRecords } from "../value/stored.ts";
import { offerUndo } from "../value/undo.tsx";
import {
  countConflicts,
  type Edits,
  editJson,
  MISSING,
  NO_EDITS,
  reconciled,
  undoJson,
  type Version,
  withEdit,
} from "./edits.ts";

/** A save is retried if its keys were only put again with the same values. */
const ATTEMPTS_MAX = 3;

/** The latest undo of a save, for views that do not follow changes. */
export const lastUndo = new UserStore<Saved | undefined>(() => undefined);

export async function readVersion(key: Uint8Array): Promise<Version> {
  const { pair, value, revision, author, kubernetes } = await readKey(key);
  const isKubernetes = kubernetes !== undefined;
  return pair ? { value, revision, lease: pair.lease, author, isKubernetes } : MISSING;
}

/** The version that a row shows. If the row has only the start of its value, the key is read. */
export async function versionOf(row: RowJson | undefined): Promise<Version> {
  if (row === undefined) return MISSING;
  const value = valueOf(row);
  if (value.length < row.size) return await readVersion(keyOf(row));
  return { value, revision: row.modRevision, lease: row.lease, isKubernetes: row.isKubernetes };
}

/**
 * Saves all edits in one transaction, and resolves with those that remain: none after a success,
 * and otherwise edits of which some have conflicts. Rejects with `Problem`.
 */
export async function saveEdits(edits: Edits): Promise<Edits> {
  let left = await withRecords(edits);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const changed = await commit(left);
    if (changed === undefined) return NO_EDITS;
    for (const key of changed)
      left = withEdit(left, reconciled(left.get(bytesToKey(key))!, await readVersion(key)));
    if (left.size === 0) toast("The keys have these values already");
    if (left.size === 0 || countConflicts(left) > 0) return left;
  }
  throw new Problem(409, "Nothing was saved: another client keeps writing these keys. Try again.");
}

/** Adds the deletion of each deleted file's records. A copy has its records already. */
async function withRecords(edits: Edits): Promise<Edits> {
  const deleted = [...edits.values()].filter(({ value, source }) => !value && !source);
  const records = await Promise.all(deleted.map(({ key }) => readRecords(key)));
  const deletions = records.flat().map((pair) => {
    const base = { value: valueOf(pair), revision: pair.modRevision };
    return { key: keyOf(pair), base, value: undefined };
  });
  return deletions.reduce(withEdit, edits);
}

/** Resolves with undefined after a success, and otherwise with the keys that have changed. */
async function commit(edits: Edits): Promise<Uint8Array[] | undefined> {
  const all = [...edits.values()];
  try {
    const { revision } = await post(all.map(editJson));
    const undo = async () =>
      void lastUndo.set(await post(all.map((edit) => undoJson(edit, revision))));
    const keys = all.map(({ key }) => key);
    const created = all.filter(({ base }) => base.value === undefined).map(({ key }) => key);
    const message = `Saved ${counted(all.length, "key")} as revision ${revision}`;
    offerUndo(message, { of: keys, deleted: created }, undo);
    return undefined;
  } catch (error) {
    const changed = problemOf(error).members["changed"] as KeyJson[] | undefined;
    if (changed === undefined) throw error;
    return changed.map(keyOf);
  }
}

function post(edits: readonly EditJson[]): Promise<Saved> {
  return send("POST", "/api/edits", { body: { edits } });
}
