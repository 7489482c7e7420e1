/**
 * Finds the names of locks. A lock can be recognized only by the lease id at the end of its keys.
 * If there are few leases, the search looks at their keys. Otherwise it scans a limited part of all
 * keys.
 */
import { bytesToKey, compareBytes, keyAfter, keyToBytes } from "../../../../common/base/index.ts";
import { eachInSlices } from "../../../../common/timers/index.ts";
import { kv, lastKeyOf, pipelined, prefixRange } from "../../../../client/core/index.ts";
import type { api } from "../../../../wire/proto/index.ts";
import { isDenial, leaseIds, parseId, readLeases } from "./leases.ts";
import type { ApiRequest } from "../request.ts";

const NAMES_MAX = 25;
/** With more leases than this, keys are scanned instead, since each lease costs a call. */
const LEASES_MAX = 100;
const STRETCH_KEYS = 20_000;
/** How many keys that look like a lock's are read, to confirm that they are. */
const SUSPECTS_MAX = 100;
/** Generated lease ids are above this value. They contain the time in etcd, and are random here. */
const CHOSEN_ID_MIN = 1n << 32n;

interface Found {
  readonly names: readonly Uint8Array[];
  /** The first key that the search has not reached. */
  readonly next: Uint8Array | undefined;
}

/**
 * Splits a key NAME/LEASE; undefined for a key of another form. `quord/client` appends `-NUMBER`
 * for a lock that is taken through a session, whose lease other locks may share.
 */
export function contenderIn(key: Uint8Array): { name: Uint8Array; lease: bigint } | undefined {
  const slash = key.lastIndexOf("/".charCodeAt(0));
  const lease = parseId(bytesToKey(key.subarray(slash + 1)).replace(/(?<=.)-\d+$/, ""));
  return slash > 0 && lease ? { name: key.subarray(0, slash), lease } : undefined;
}

export const isContender = ({ key, lease }: Pick<api.KeyValue, "key" | "lease">): boolean =>
  contenderIn(key)?.lease === lease;

export async function findLocks(
  request: ApiRequest,
  prefix: Uint8Array,
  from: Uint8Array | undefined,
): Promise<Found> {
  const ids = await leaseIds(request).catch((error: unknown) => {
    if (isDenial(error)) return undefined;
    throw error;
  });
  const start = from !== undefined && compareBytes(from, prefix) > 0 ? from : prefix;
  if (ids === undefined || ids.length > LEASES_MAX) return await amongKeys(request, prefix, start);
  const keys: Uint8Array[] = [];
  const wanted = bytesToKey(prefix);
  for await (const { time, keys: attached = [] } of readLeases(request, ids)) {
    const lease = parseId(time.id)!;
    await eachInSlices(attached, (key) => {
      const isWanted = bytesToKey(key).startsWith(wanted) && compareBytes(key, start) >= 0;
      if (isWanted && isContender({ key, lease })) keys.push(key);
    });
  }
  return pageOf(keys.sort(compareBytes), undefined);
}

/**
 * Finds locks by a scan of key names. A keys-only answer of etcd 3.7.3, or of quord before 1.2,
 * lacks the leases, so one key of each candidate is read again.
 */
async function amongKeys(
  { client, context }: ApiRequest,
  prefix: Uint8Array,
  start: Uint8Array,
): Promise<Found> {
  const range = { ...prefixRange(prefix), ...(start.length > 0 && { key: start }) };
  const stretch = { ...range, keysOnly: true, limit: STRETCH_KEYS };
  const { kvs, more } = await client.call(kv.range, stretch, context);
  const suspects = new Map<string, Uint8Array>();
  await eachInSlices(kvs, ({ key }) => {
    const { name, lease = 0n } = contenderIn(key) ?? {};
    if (BigInt.asUintN(64, lease) < CHOSEN_ID_MIN || suspects.has(bytesToKey(name!))) return;
    suspects.set(bytesToKey(name!), key);
  });
  const all = [...suspects.values()];
  const confirm = async (key: Uint8Array): Promise<Uint8Array[]> => {
    const [pair] = (await client.call(kv.range, { key }, context)).kvs;
    // A key that was deleted in the meantime suggests a busy lock, so it counts as confirmed.
    return pair === undefined || isContender(pair) ? [key] : [];
  };
  const keys = (await Array.fromAsync(pipelined(all.slice(0, SUSPECTS_MAX), confirm))).flat();
  return pageOf(keys, all[SUSPECTS_MAX] ?? (more ? keyAfter(lastKeyOf(kvs)) : undefined));
}

/** The first `NAMES_MAX` distinct lock names in `keys`, which must be sorted. */
function pageOf(keys: readonly Uint8Array[], next: Uint8Array | undefined): Found {
  const names = new Set<string>();
  const done = (rest: Uint8Array | undefined) => ({
    names: [...names].map(keyToBytes),
    next: rest,
  });
  for (const key of keys) {
    const name = bytesToKey(contenderIn(key)!.name);
    if (names.size === NAMES_MAX && !names.has(name)) return done(key);
    names.add(name);
  }
  return done(next);
}
