/**
 * Locks and elections. etcd's clients each put a key NAME/LEASE on their lease, and the oldest key
 * below NAME/ holds the lock. Others, such as Patroni, create the one key NAME with a lease.
 */
import { bytesToKey, EMPTY_BYTES, equalBytes } from "../../../../common/base/index.ts";
import { kv, pipelined, present } from "../../../../client/core/index.ts";
import { changesPage, isDeletion, sourceOf, timesOf } from "../../../../client/history/index.ts";
import { oldestOf, queueOf } from "../../../../client/recipes/index.ts";
import { keyJson, Problem } from "../../../../server/http-api/index.ts";
import type { api, KeyRange } from "../../../../wire/proto/index.ts";
import { isDenial, readLease } from "./leases.ts";
import type { Contender, Lock, LockAnswer, LocksAnswer } from "../leases-types.ts";
import { contenderIn, findLocks, isContender } from "./lock-search.ts";
import type { ApiRequest } from "../request.ts";

/** The most keys of a queue that are shown, including the holder's. */
const CONTENDERS_MAX = 51;
/**
 * To find the oldest key, a member sorts all keys below the name. A name with more keys than this
 * is treated as an ordinary folder, not as a lock.
 */
const QUEUE_KEYS_MAX = 10_000;
const VALUE_BYTES_MAX = 120;
/** How many recent changes are searched for the moment at which the holder got the lock. */
const CHANGES_MAX = 200;

/** The keys of a lock, the oldest first. */
interface Queue {
  readonly name: Uint8Array;
  readonly layout: Lock["layout"];
  readonly range: KeyRange;
  readonly pairs: readonly api.KeyValue[];
  readonly count: number;
}

/** The locks whose names begin with `prefix`, and the key `prefix` itself if it has a lease. */
export async function listLocks(request: ApiRequest): Promise<LocksAnswer> {
  const [prefix = EMPTY_BYTES, from] = [request.query.bytes("prefix"), request.query.bytes("from")];
  const single = prefix.length > 0 && !from ? await readSingle(request, prefix) : undefined;
  const { names, next } = await findLocks(request, prefix, from).catch((error: unknown) => {
    if (single === undefined || !isDenial(error)) throw error;
    return { names: [], next: undefined };
  });
  const locks = single === undefined ? [] : [await describe(request, single)];
  const read = async (name: Uint8Array) => {
    const queue = await readQueue(request, name, 1);
    return queue && (await describe(request, queue));
  };
  for await (const lock of pipelined(names, read)) if (lock !== undefined) locks.push(lock);
  return { locks, next: next && keyJson(next) };
}

/**
 * Shows one lock. A name can have both a queue and a single leased key. The queue is shown if it
 * has a key NAME/LEASE and the parameter `layout` is not `single`; otherwise the single key is.
 */
export async function showLock(request: ApiRequest): Promise<LockAnswer> {
  const name = request.query.bytes("name");
  if (!name?.length) throw new Problem(400, "name the lock");
  const single = await readSingle(request, name);
  if (request.query.choice("layout", ["queue", "single"]) === "queue") {
    const queue = await readQueue(request, name, CONTENDERS_MAX).catch((error: unknown) => {
      if (single === undefined || !isDenial(error)) throw error;
      return undefined;
    });
    if (queue?.pairs.some(isContender)) return { lock: await describe(request, queue) };
  }
  return single === undefined ? {} : { lock: await describe(request, single) };
}

/**
 * Reads a lock that is the single key NAME; undefined unless that key exists and has a lease. Users
 * of a queue may lack the right to read that key, so a denial counts as "no such key".
 */
async function readSingle(
  { client, context }: ApiRequest,
  name: Uint8Array,
): Promise<Queue | undefined> {
  const range = { key: name };
  const { kvs } = await client.call(kv.range, range, context).catch((error: unknown) => {
    if (isDenial(error)) return { kvs: [] };
    throw error;
  });
  return kvs[0]?.lease ? { name, layout: "single", range, pairs: kvs, count: 1 } : undefined;
}

/**
 * Reads a lock's queue. Every key below the name counts, as it does for clients, which also wait
 * for an unrelated key there. Undefined if the name has no keys below it, or more than
 * `QUEUE_KEYS_MAX`.
 */
async function readQueue(
  { client, context }: ApiRequest,
  name: Uint8Array,
  limit: number,
): Promise<Queue | undefined> {
  const oldest = oldestOf(queueOf(name));
  const range = { key: oldest.key!, rangeEnd: oldest.rangeEnd! };
  const counted = await client.call(kv.range, { ...range, countOnly: true }, context);
  if (counted.count === 0 || counted.count > QUEUE_KEYS_MAX) return undefined;
  const { kvs, count } = await client.call(kv.range, { ...oldest, limit }, context);
  return count === 0 ? undefined : { name, layout: "queue", range, pairs: kvs, count };
}

async function describe(request: ApiRequest, queue: Queue): Promise<Lock> {
  const { name, layout, range, pairs, count } = queue;
  const source = sourceOf(request.client, () => request.context);
  const timesMs = await timesOf(
    source,
    pairs.map((pair) => pair.createRevision),
  );
  const { createRevision } = present(pairs[0], kv.range, "the keys that it counts");
  const since = { kind: "revision", revision: createRevision - 1 } as const;
  // The changes are read only if the cluster knows the times of revisions. Without times they are
  // of no use here, and etcd would have to replay them by a watch.
  const past = timesMs.some((timeMs) => timeMs > 0)
    ? await changesPage(source, { range, since, limit: CHANGES_MAX, prevKv: true })
    : undefined;
  const authors = new Map<string, string>();
  for (const { kv: pair, author } of past?.changes.toReversed() ?? [])
    if (author !== "") authors.set(bytesToKey(pair.key), author);
  const contenderOf = async (pair: api.KeyValue, at: number): Promise<Contender> => ({
    key: keyJson(pair.key),
    value: keyJson(pair.value.subarray(0, VALUE_BYTES_MAX)),
    isValueCut: pair.value.length > VALUE_BYTES_MAX,
    lease: pair.lease === 0n ? undefined : (await readLease(request, pair.lease, {})).time,
    isStray:
      layout === "queue" && !(isContender(pair) && equalBytes(contenderIn(pair.key)!.name, name)),
    createRevision: pair.createRevision,
    createdMs: timesMs[at]!,
    author: authors.get(bytesToKey(pair.key)),
  });
  const [holder, ...waiting] = await Promise.all(pairs.map(contenderOf));
  // Changes up to the compacted revision are ignored: a compaction may have removed the handover
  // but kept the creation of the holder's key, which would give a wrong time.
  const left = past?.changes.filter(({ kv: pair }) => pair.modRevision > past.compactRevision);
  const heldSinceMs = left?.find((change) => isHandover(change, queue))?.timeMs ?? 0;
  return {
    name: keyJson(name),
    layout,
    holder: holder!,
    heldSinceMs,
    waitingCount: count - 1,
    waiting,
  };
}

/**
 * Whether a change may have passed the lock to its present holder: the deletion of an older key,
 * the creation of the holder's key, or a new value of a single key. The newest such change is the
 * handover.
 */
function isHandover(change: api.Change, { layout, pairs: [holder] }: Queue): boolean {
  const { kv: pair, prevKv: before } = change;
  if (isDeletion(change)) return (before?.createRevision ?? Infinity) < holder!.createRevision;
  if (pair.modRevision === holder!.createRevision) return true;
  return layout === "single" && before !== undefined && !equalBytes(before.value, pair.value);
}
