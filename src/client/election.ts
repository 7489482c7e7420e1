import { api } from "../proto/index.ts";
import type { Client } from "./client.ts";
import { kv } from "./kv.ts";
import { oldestOf, queueOf } from "./waiting.ts";
import { Watch, whyCanceled } from "./watch.ts";

/**
 * Follows an election, whose candidates each hold a `Mutex` with a value. Yields the leader's key
 * at each new leader and each new value, and no key while nobody leads. Goes on until the signal
 * aborts. Throws `StatusError`.
 */
export async function* observeLeader(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<api.RangeResponse, void> {
  let shownRevision: number | undefined;
  while (!signal.aborted) {
    for await (const [header, leader] of oneReign(client, name, signal)) {
      const revision = leader?.modRevision ?? 0;
      if (revision === shownRevision) continue;
      shownRevision = revision;
      yield { header, kvs: leader === undefined ? [] : [leader], more: false, count: 0 };
    }
  }
}

/** Ends when the leader's key is deleted, or a compaction hides whether it was. */
async function* oneReign(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<[api.ResponseHeader | undefined, api.KeyValue | undefined], void> {
  const oldest = oldestOf(queueOf(name));
  const { header, kvs } = await client.call(kv.range, oldest, { signal });
  let [leader] = kvs;
  yield [header, leader];
  const request = {
    key: oldest.key,
    rangeEnd: oldest.rangeEnd,
    startRevision: header!.revision + 1,
  };
  for await (const answer of new Watch(client, request, { signal })) {
    if (answer.canceled && answer.compactRevision === 0) throw whyCanceled(answer);
    for (const { type, kv: pair } of answer.events) {
      if (leader !== undefined && Buffer.compare(leader.key, pair!.key) !== 0) continue;
      if (type === api.EVENT_TYPE.DELETE) return;
      leader = pair;
      yield [{ ...answer.header!, revision: pair!.modRevision }, leader];
    }
  }
}
