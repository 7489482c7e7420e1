/**
 * Measures the space that keys take, by prefix. The API reports no sizes, so the values are read,
 * in steps of bounded work. etcd counts all keys of a range at each call, whatever the limit. So a
 * step lists its keys with one call, and then reads them in short ranges.
 */
import {
  bytesToKey,
  compareBytes,
  EMPTY_BYTES,
  keyAfter,
  keyToBytes,
} from "../../../common/base/index.ts";
import type { api, Init } from "../../../wire/proto/index.ts";
import { kv, lastKeyOf, prefixRange } from "../../../client/core/index.ts";
import { keyJson, Problem } from "../../../server/http-api/index.ts";
import type { SpaceStep } from "./cluster-types.ts";
import type { ApiRequest } from "./request.ts";

/**
 * Keys per step. The first step is small, since etcd before 3.7 reads the values even to list keys.
 */
const STEP_KEYS = { first: 256, max: 5000 };
const STEP_BYTES = 16 * 1024 * 1024;
/** Each call asks for as many keys as should give `bytes`, judging by the previous call's sizes. */
const CALL = { keysFirst: 8, keysMax: 256, bytes: 512 * 1024 };
/** A step or a call asks for at most this many times the keys of the previous one. */
const GROWTH = 4;

type Read = (request: Init<api.RangeRequest>) => Promise<api.RangeResponse>;
type Size = { keys: number; bytes: number };

export async function getSpace({ client, query, context }: ApiRequest): Promise<SpaceStep> {
  const prefix = query.bytes("prefix") ?? EMPTY_BYTES;
  const range = prefixRange(prefix);
  const from = query.bytes("from");
  if (
    from !== undefined &&
    (from.length === 0 || !bytesToKey(from).startsWith(bytesToKey(prefix)))
  ) {
    throw new Problem(400, "from must be a key of the prefix");
  }
  const limit = query.number("limit", { max: STEP_KEYS.max }) ?? STEP_KEYS.first;
  // The reads use the latest revision, so a compaction cannot end a long count. Each key is still
  // counted once.
  const read: Read = (request) =>
    client.call(kv.range, { ...request, serializable: true }, context);
  const listed = await read({ ...range, key: from ?? range.key, limit, keysOnly: true });
  const keys = listed.kvs.map(({ key }) => key);
  const { sizes, done } = await measure(read, keys, prefix.length);
  const folders = [...sizes].map(([name, size]) => Object.assign(keyJson(keyToBytes(name)), size));
  if (done === keys.length && !listed.more) return { folders };
  const next = {
    from: keyJson(keyAfter(keys[done - 1]!)),
    limit: Math.min(done * (done < keys.length ? 1 : GROWTH), STEP_KEYS.max),
    keysLeft: listed.count - done,
  };
  return { folders, next };
}

/**
 * Reads the values, and sums their sizes by folder. `done` is the number of keys read: all of them,
 * unless the values are too large for one step.
 */
async function measure(read: Read, keys: readonly Uint8Array[], prefixLength: number) {
  const sizes = new Map<string, Size>();
  let [done, stepBytes, count] = [0, 0, CALL.keysFirst];
  while (done < keys.length && stepBytes < STEP_BYTES) {
    const some = keys.slice(done, done + count);
    // The limit is doubled, to allow for keys that were created since the listing.
    const range = { key: some[0]!, rangeEnd: keyAfter(some.at(-1)!), limit: 2 * count };
    let callBytes = 0;
    const { kvs, more } = await read(range);
    for (const { key, value } of kvs) {
      const folder = folderOf(bytesToKey(key), prefixLength);
      const size = sizes.get(folder) ?? { keys: 0, bytes: 0 };
      sizes.set(folder, { keys: size.keys + 1, bytes: size.bytes + key.length + value.length });
      callBytes += key.length + value.length;
    }
    // Large values can cut the answer short. At least one key counts, so that the step ends.
    const last = more ? lastKeyOf(kvs) : some.at(-1)!;
    count = Math.max(1, some.filter((key) => compareBytes(key, last) <= 0).length);
    done += count;
    stepBytes += callBytes;
    count = Math.min(Math.ceil((count * CALL.bytes) / callBytes), count * GROWTH, CALL.keysMax);
  }
  return { sizes, done };
}

/**
 * A key up to and including its next slash after the prefix, or the prefix alone if it has none. A
 * slash right after the prefix does not count, since `/registry/` is a more useful group than `/`.
 */
function folderOf(key: string, prefixLength: number): string {
  return key.slice(0, key.indexOf("/", prefixLength + 1) + 1 || prefixLength);
}
