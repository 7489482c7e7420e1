/** Compares two folders, such as `staging/` and `production/`. */
import { bytesToKey, equalBytes, fileOfRecord } from "../../common/base/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { type api, prefixRange } from "../../wire/proto/index.ts";
import type { Read } from "../core/index.ts";
import { type KeyChange, matchedPairs } from "../history/index.ts";
import { list } from "./listing.ts";

export interface Folder {
  readonly prefix: Uint8Array;
  /** The pairs whose keys begin with `prefix`, in key order. */
  readonly pairs: readonly api.KeyValue[];
}

/** `before` is the pair in the first folder, and `after` that in the second. */
export interface FolderDifference extends KeyChange {
  /** The key without its folder's prefix. */
  readonly name: Uint8Array;
}

/**
 * The names that only one folder has or whose values differ, in byte order, and the number of the
 * other names. Leases and revisions are not compared. A file record counts only as a difference
 * between two files that both exist.
 */
export async function compareFolders(
  from: Folder,
  to: Folder,
): Promise<{ differences: FolderDifference[]; equal: number }> {
  const skipped = { before: from.prefix.length, after: to.prefix.length };
  const differences: FolderDifference[] = [];
  const inBoth = new Set<string>();
  let equal = 0;
  await eachInSlices(matchedPairs(from.pairs, to.pairs, skipped), ({ before, after }) => {
    const name = before?.key.subarray(skipped.before) ?? after!.key.subarray(skipped.after);
    const isEqual = before && after && equalBytes(before.value, after.value);
    const file = fileOfRecord(name);
    if (file !== undefined && (isEqual || !inBoth.has(bytesToKey(file)))) return;
    if (before && after) inBoth.add(bytesToKey(name));
    if (isEqual) equal++;
    else differences.push({ name, before, after });
  });
  return { differences, equal };
}

/** Reads all pairs of two prefixes at one revision: by default the latest. Rejects as `read` does. */
export async function readFolders(
  read: Read,
  wanted: { readonly from: Uint8Array; readonly to: Uint8Array; readonly revision?: number },
): Promise<{ revision: number; from: Folder; to: Folder }> {
  const first = await list(read, prefixRange(wanted.from), wanted.revision);
  const second = await list(read, prefixRange(wanted.to), first.revision);
  return {
    revision: first.revision,
    from: { prefix: wanted.from, pairs: first.pairs },
    to: { prefix: wanted.to, pairs: second.pairs },
  };
}
