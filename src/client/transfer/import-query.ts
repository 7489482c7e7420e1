/** What an import is asked to do, and its plan for one transaction. */
import { bytesToKey, fileOfRecord } from "../../common/base/index.ts";
import type { Entry } from "../../wire/key-files/index.ts";
import type { Read } from "../core/index.ts";
import { keyOf } from "../history/index.ts";
import { pairsBelow, type Plan, planImport } from "./import-plan.ts";

export interface ImportQuery {
  readonly folder: Uint8Array;
  /** In byte order. */
  readonly entries: readonly Entry[];
  /** Whether the folder's other keys are to be deleted, unless they have a lease. */
  readonly prunes: boolean;
  /** A dump has all keys of its range, and so also the file records. */
  readonly isDump?: boolean;
}

/** As `planImport`, for the entries of a file. */
export async function planQuery(read: Read, query: ImportQuery, seen = 0): Promise<Plan> {
  const { folder, entries, prunes } = query;
  const pruned = prunes ? folder : undefined;
  const plan = await planImport(read, pairsBelow(folder, entries), pruned, seen);
  const isKept = keptRecordsOf(query);
  return { ...plan, changes: plan.changes.filter((it) => it.after || !isKept(keyOf(it))) };
}

/**
 * Picks the records that are not pruned. A file of settings does not say which of its keys are
 * executable, so a record stays as long as its file's key does.
 */
export function keptRecordsOf({
  folder,
  entries,
  isDump,
}: ImportQuery): (key: Uint8Array) => boolean {
  let names: Set<string> | undefined;
  return (key) => {
    const file = isDump ? undefined : fileOfRecord(key);
    if (file === undefined) return false;
    names ??= new Set(entries.map(({ name }) => bytesToKey(name)));
    return file.length < folder.length || names.has(bytesToKey(file.subarray(folder.length)));
  };
}
