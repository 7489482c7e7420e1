/** Leases, with their time and their keys. */
import { createHash } from "node:crypto";
import { bytesToText, compareBytes, EMPTY_BYTES } from "../../../../common/base/index.ts";
import { errorNameOf, lease, pipelined, StatusError } from "../../../../client/core/index.ts";
import { keyJson, Problem, shown } from "../../../../server/http-api/index.ts";
import type { LeaseDetails, LeasesAnswer, LeaseTime } from "../leases-types.ts";
import type { ApiRequest } from "../request.ts";
import { sliceOf } from "./slice.ts";

const PAGE_SIZE = 50;
/**
 * The number of calls in flight at a time. It is small, since each answer holds all keys of a
 * lease.
 */
const WINDOW = 8;

type Caller = Pick<ApiRequest, "client" | "context">;

interface Lease {
  readonly time: LeaseTime;
  /** In no order. Undefined if they were not asked for, or the person may not read them. */
  readonly keys: Uint8Array[] | undefined;
}

/**
 * Lists one page of leases. That takes one call for all ids, and one for each lease of the page.
 */
export async function listLeases(request: ApiRequest): Promise<LeasesAnswer> {
  const page = sliceOf((await leaseIds(request)).sort(), request.query, PAGE_SIZE);
  const items: LeaseDetails[] = [];
  for await (const { time, keys } of readLeases(request, page.items))
    items.push({ ...time, keys: keys && namesOf(keys, undefined, 1) });
  return { ...page, items };
}

/**
 * Shows one lease with a page of its keys. A lease that has ended is no error: its `leftSeconds` is
 * -1.
 */
export async function showLease(request: ApiRequest): Promise<LeaseDetails> {
  const id = idOf(bytesToText(request.query.bytes("id") ?? EMPTY_BYTES));
  const { time, keys } = await readLease(request, id, { withKeys: true });
  if (keys === undefined) return time;
  return { ...time, keys: namesOf(keys, request.query, PAGE_SIZE), keysDigest: digestOf(keys) };
}

/**
 * Revokes a lease. The body has the `id`, and the `keysDigest` of the keys that the user has seen.
 * If the lease has other keys by now, it is not revoked. etcd's API cannot compare and revoke in
 * one step, so a key that is attached between the two calls is deleted, too.
 */
export async function revokeLease(request: ApiRequest): Promise<{ deleted: number }> {
  const { id: text, keysDigest } = request.body;
  if (typeof text !== "string" || typeof keysDigest !== "string")
    throw new Problem(400, "the body needs the strings id and keysDigest");
  const ID = idOf(text);
  const { time, keys } = await readLease(request, ID, { withKeys: true });
  if (time.leftSeconds < 0) throw new Problem(404, `the lease ${text} has ended already`);
  if (keys === undefined) throw new Problem(403, "you may not read all keys of this lease");
  if (digestOf(keys) !== keysDigest)
    throw new Problem(409, "the keys of the lease have changed, so it was not revoked");
  await request.client.call(lease.revoke, { ID }, request.context).catch((error: unknown) => {
    // If the answer to a revoke is lost, the client retries, and the lease is already gone.
    if (!(error instanceof StatusError && error.is("leaseNotFound"))) throw error;
  });
  return { deleted: keys.length };
}

/** The ids of all leases, in no order. The call needs the right to read the keys of all leases. */
export async function leaseIds({ client, context }: Caller): Promise<BigInt64Array> {
  const { leases } = await client.call(lease.leases, {}, context);
  return BigInt64Array.from(leases, ({ ID }) => ID);
}

export function readLeases(caller: Caller, ids: Iterable<bigint>): AsyncIterable<Lease> {
  return pipelined(ids, (id) => readLease(caller, id, { withKeys: true }), WINDOW);
}

export async function readLease(caller: Caller, ID: bigint, { withKeys = false }): Promise<Lease> {
  try {
    const answer = await caller.client.call(
      lease.timeToLive,
      { ID, keys: withKeys },
      caller.context,
    );
    const time = {
      id: ID.toString(16),
      grantedSeconds: answer.grantedTTL,
      leftSeconds: answer.TTL,
    };
    return { time, keys: withKeys ? answer.keys : undefined };
  } catch (error) {
    if (withKeys && isDenial(error)) return await readLease(caller, ID, { withKeys: false });
    throw error;
  }
}

export const isDenial = (error: unknown): boolean =>
  error instanceof StatusError && errorNameOf(error) === "permissionDenied";

function namesOf(keys: Uint8Array[], query: ApiRequest["query"] | undefined, pageSize: number) {
  const page = sliceOf(keys.sort(compareBytes), query, pageSize);
  return { ...page, items: page.items.map(keyJson) };
}

function digestOf(keys: Uint8Array[]): string {
  const hash = createHash("sha256");
  for (const key of keys.sort(compareBytes)) hash.update(`${key.length}:`).update(key);
  return hash.digest("hex");
}

/**
 * Parses a lease id in hex. Go prints a negative id with a sign, and other programs print its two's
 * complement, so both are accepted.
 */
export function parseId(text: string): bigint | undefined {
  const [, sign, digits] = /^(-?)([0-9a-f]{1,16})$/i.exec(text) ?? [];
  if (digits === undefined) return undefined;
  return BigInt.asIntN(64, BigInt(`0x${digits}`) * (sign ? -1n : 1n));
}

function idOf(text: string): bigint {
  const id = parseId(text);
  if (id !== undefined) return id;
  throw new Problem(400, `the id of a lease has up to 16 hex digits, unlike ${shown(text)}`);
}
