import { equalBytes } from "../../common/base/index.ts";
import { api } from "../../wire/proto/index.ts";
import { type Client, kv, present } from "../core/index.ts";
import { oldestOf, queueOf } from "./waiting.ts";
import { WATCH, watchAfresh } from "./watch.ts";

/**
 * Follows an election, whose candidates each hold a `Mutex` with a value. Yields the leader's key
 * whenever the leader or its value changes, and a response without a key when there is no leader.
 * Goes on until the signal aborts. Throws `StatusError`.
 */
export async function* observeLeader(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<api.RangeResponse, void> {
  let shown: api.RangeResponse | undefined;
  for await (const state of states(client, name, signal)) {
    if (shown === undefined || !isSame(shown.kvs[0], state.kvs[0])) yield (shown = state);
  }
}

/** Compares key and value as well as the revision, because a restored cluster reuses revisions. */
function isSame(a: api.KeyValue | undefined, b: api.KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.modRevision === b.modRevision && equalBytes(a.key, b.key) && equalBytes(a.value, b.value)
  );
}

/**
 * Reads the leader for each new watch stream, and again when the leader's key is deleted. Between
 * these reads, the watch supplies the leader's new values.
 */
async function* states(
  client: Client,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<api.RangeResponse, void> {
  const oldest = oldestOf(queueOf(name));
  const queue = { key: oldest.key, rangeEnd: oldest.rangeEnd };
  let leader: api.KeyValue | undefined;
  let readAt = 0;
  const reread = async (): Promise<api.RangeResponse> => {
    const { header, kvs } = await client.call(kv.range, oldest, { signal });
    [leader, readAt] = [kvs[0], header.revision];
    return { header, kvs, more: false, count: 0 };
  };
  for await (const { created, header, events } of watchAfresh(client, queue, signal)) {
    if (created) yield await reread();
    for (const { type, kv: pair } of events) {
      const { key, modRevision: revision } = pair;
      if (revision <= readAt || (leader !== undefined && !equalBytes(leader.key, key))) continue;
      if (type === api.EVENT_TYPE.DELETE) yield await reread();
      else {
        leader = pair;
        const written = { ...present(header, WATCH, "its header"), revision };
        yield { header: written, kvs: [leader], more: false, count: 0 };
      }
    }
  }
}
