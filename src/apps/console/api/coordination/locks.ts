/**
 * Locks and elections. etcd's clients each put a key NAME/LEASE on their lease, and the oldest key
 * below NAME/ holds the lock. Others, such as Patroni, create the one key NAME with a lease.
 */
import { bytesToKey, EMPTY_BYTES, equalBytes } from "../../../../common/base/index.ts";
import { kv, pipelined } from "../../../../client/core/index.ts";
import { changesPage, isDeletion, sourceOf, timesOf } from "../../../../client/history/index.ts";
import { oldestOf, queueOf } from "../../../../client/recipes/index.ts";
import { keyJson, Problem } from "../../../../server/http-api/index.ts";
import type { api, KeyRange } from "../../../../wire/proto/index.ts";
import { isDenial, readLease } from "./leases.ts";
import type { Contender, Lock, LockAnswer, LocksAnswer } from "../leases-types.ts";
import { contenderIn, findLocks, isContender } from "./lock-search.ts";
import type { ApiRequest } from "../request.ts";

/** The keys of a queue that are shown, with the holder's. */
const CONTENDERS_MAX = 51;
/** A member sorts all keys below a name, so a longer queue is taken for a folder. */
const QUEUE_KEYS_MAX = 10_000;
const VALUE_BYTES_MAX = 120;
/** The changes in which the moment of a handover is looked for. */
const CHANGES_MAX = 200;

/** The keys of a lock, the oldest first. */
interface Queue {
  readonly name: Uint8Array;
  readonly layout: Lock["layout"];
  readonly range: KeyRange;
  readonly pairs: readonly api.KeyValue[];
  readonly count: number;
}

/** The locks whose names begin with `prefix`, and the leased key of just that name. */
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

/** A name can have a queue and a leased key. The queue is meant, unless `layout` says `single`. */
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

/** A lock's users may have no right to the key NAME, and for them it does not exist. */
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

/** Every key below the name counts, as it does for clients: a stray one blocks them, too. */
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
    pairs.map(({ createRevision }) => createRevision),
  );
  const since = { kind: "revision", revision: pairs[0]!.createRevision - 1 } as const;
  // Without times the changes would tell nothing, and etcd would have to replay them.
  const past = timesMs.some((timeMs) => timeMs > 0)
    ? await changesPage(source, { range, since, limit: CHANGES_MAX, prevKv: true })
    : undefined;
  const authors = new Map<string, string>();
  for (const { kv: pair, author } of past?.changes.toReversed() ?? [])
    if (author !== "") authors.set(bytesToKey(pair!.key), author);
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
  // A compaction may have removed the handover, and left the creation of the holder's key.
  const left = past?.changes.filter(({ kv: pair }) => pair!.modRevision > past.compactRevision);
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

/** The newest such change gave the holder its lock. It may have waited long before that. */
function isHandover(change: api.Change, { layout, pairs: [holder] }: Queue): boolean {
  const { kv: pair, prevKv: before } = change;
  if (isDeletion(change)) return (before?.createRevision ?? Infinity) < holder!.createRevision;
  if (pair!.modRevision === holder!.createRevision) return true;
  return layout === "single" && before !== undefined && !equalBytes(before.value, pair!.value);
}
