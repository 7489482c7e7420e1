/**
 * The queue of a lock or an election: one key for each client under a common prefix, in the
 * order in which the keys were created. The client with the first key holds the lock, or leads.
 *
 *     my-lock/694d7f2a1b3c0a01   created at revision 7: holds the lock
 *     my-lock/694d7f2a1b3c0a09   created at revision 9: waits until the key above is deleted
 *
 * Beyond etcd, a call that is refused or abandoned cleans up after itself. Invariant: that removes
 * only a key or lease which this very call has created, and only if its caller gets no success.
 */
import { concatBytes, endOfPrefix, textToBytes } from "../../../common/base/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import type { LocalClient } from "./local-client.ts";

const SLASH = textToBytes("/");

export function prefixOf(name: Uint8Array): Uint8Array {
  return concatBytes([name, SLASH]);
}

/** The key of the client that has this lease. */
export function clientKey(prefix: Uint8Array, leaseId: bigint): Uint8Array {
  return concatBytes([prefix, textToBytes(leaseId.toString(16))]);
}

export function allUnder(prefix: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: prefix, rangeEnd: endOfPrefix(prefix)! };
}

/** Builds the request for the key with this prefix that was created first. */
export function firstUnder(prefix: Uint8Array): Init<api.RangeRequest> {
  const { ASCEND: sortOrder } = api.SORT_ORDER;
  return { ...allUnder(prefix), limit: 1, sortOrder, sortTarget: api.SORT_TARGET.CREATE };
}

/**
 * Resolves when no key with the prefix is left that was created at `revision` or before. Each
 * client watches only the key before its own, so that a deleted key wakes one client and not all.
 */
export async function waitForEarlier(
  client: LocalClient,
  prefix: Uint8Array,
  revision: number,
): Promise<void> {
  const { DESCEND: sortOrder } = api.SORT_ORDER;
  const last = { ...firstUnder(prefix), sortOrder, maxCreateRevision: revision };
  for (;;) {
    const { header, kvs } = await client.range(last);
    if (kvs.length === 0) return;
    const watched = { key: kvs[0]!.key, startRevision: header.revision };
    await client.watch(watched, ({ type }) => type === api.EVENT_TYPE.DELETE || undefined);
  }
}

/** Compares the revision at which the key was created; 0 means that there is no such key. */
export function createdAt(key: Uint8Array, createRevision: number): Init<api.Compare> {
  return { key, target: api.COMPARE_TARGET.CREATE, createRevision };
}
