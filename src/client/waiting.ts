import { api, type Init } from "../proto/index.ts";
import type { Client } from "./client.ts";
import { kv, prefixEnd } from "./kv.ts";
import { canceled } from "./context.ts";
import { Watch, type WatchOptions, whyCanceled } from "./watch.ts";

/** The prefix of the keys of a lock or an election. */
export const queueOf = (name: Uint8Array): Uint8Array => Buffer.concat([name, Buffer.from("/")]);

/** A request for the key with this prefix that was created first. */
export function oldestOf(prefix: Uint8Array): Init<api.RangeRequest> {
  return {
    key: prefix,
    rangeEnd: prefixEnd(prefix),
    limit: 1,
    sortOrder: api.SORT_ORDER.ASCEND,
    sortTarget: api.SORT_TARGET.CREATE,
  };
}

/**
 * Waits until all keys with this prefix that were created up to this revision are deleted. Each
 * client watches only the key before its own, so that a released lock wakes one client, not all.
 */
export async function waitForOlder(
  client: Client,
  prefix: Uint8Array,
  createdMax: number,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { header, kvs } = await client.call(
      kv.range,
      {
        ...oldestOf(prefix),
        sortOrder: api.SORT_ORDER.DESCEND,
        maxCreateRevision: createdMax,
      },
      { signal },
    );
    if (kvs.length === 0) return;
    await waitForDelete(client, kvs[0]!.key, (header?.revision ?? 0) + 1, { signal });
  }
}

/** Waits until a key is deleted. Resolves with false if a compaction hides whether it was. */
export async function waitForDelete(
  client: Client,
  key: Uint8Array,
  startRevision: number,
  options: WatchOptions,
): Promise<boolean> {
  const request = { key, startRevision, filters: [api.FILTER_TYPE.NOPUT] };
  for await (const answer of new Watch(client, request, options)) {
    if (answer.events.length > 0) return true;
    if (answer.compactRevision > 0) return false;
    if (answer.canceled) throw whyCanceled(answer);
  }
  throw canceled();
}
