/** A file's records lie outside the range of its one key, and yet belong to its state. */
import { equalBytes, fileOfRecord, recordPrefixOf } from "../../common/base/index.ts";
import { type api, type KeyRange, prefixRange } from "../../wire/proto/index.ts";
import { isForbidden, type Read } from "../core/index.ts";
import { type KeyChange, matchedPairs } from "./diff.ts";
import { isSame } from "./rollback-writes.ts";

/**
 * The records of a file, in key order. A user who may read only the file's key finds none. Rejects
 * with any other error of `read`.
 */
export async function recordsOf(read: Read, file: Uint8Array): Promise<api.KeyValue[]> {
  try {
    const { kvs } = await read(prefixRange(recordPrefixOf(file)));
    return kvs.filter(({ key }) => equalBytes(fileOfRecord(key) ?? key, file));
  } catch (error) {
    if (isForbidden(error)) return [];
    throw error;
  }
}

/** How the records of one key differ between two states. A range of keys has its own records. */
export async function recordChanges(
  { key, rangeEnd }: KeyRange,
  reads: { readonly before: Read; readonly after: Read },
): Promise<KeyChange[]> {
  if (rangeEnd?.length) return [];
  const before = await recordsOf(reads.before, key);
  const after = await recordsOf(reads.after, key);
  return [...matchedPairs(before, after)].filter((change) => !isSame(change));
}
