import { api, type Init } from "../../wire/proto/index.ts";
import { canceled, type Client, prefixEnd } from "../core/index.ts";
import { Watch, watchAfresh, type WatchOptions, whyCanceled } from "./watch.ts";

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
 * Waits until a key is deleted, or `holds` resolves to false. `holds` should read the cluster. It
 * is called at the start, and whenever the watch may have missed a change, such as a restore from a
 * backup. Rejects with `StatusError`, also when the signal aborts.
 */
export async function waitWhile(
  client: Client,
  key: Uint8Array,
  holds: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<void> {
  const request = { key, filters: [api.FILTER_TYPE.NOPUT] };
  for await (const { created, events } of watchAfresh(client, request, signal)) {
    if (events.length > 0 || (created && !(await holds()))) return;
  }
  throw canceled();
}

/**
 * Waits until a key is deleted, and resolves with true. Resolves with false if the watch ends
 * first, through a compaction or a broken stream: the key may or may not exist then.
 */
export async function waitForDelete(
  client: Client,
  key: Uint8Array,
  startRevision: number,
  options: WatchOptions,
): Promise<boolean> {
  const request = { key, startRevision, filters: [api.FILTER_TYPE.NOPUT] };
  for await (const answer of new Watch(client, request, { ...options, endsWithStream: true })) {
    if (answer.events.length > 0) return true;
    if (answer.compactRevision > 0) return false;
    if (answer.canceled) throw whyCanceled(answer);
  }
  if (options.signal?.aborted) throw canceled();
  return false;
}
