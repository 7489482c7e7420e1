/** The keys and requests of benchmarks that fill a store themselves. */
import { api, encodeMessage, type Init, type MessageOf } from "../../src/wire/proto/index.ts";
import type { Wire } from "./wire.ts";

export const RANGE = "/etcdserverpb.KV/Range";
export const RANGE_STREAM = "/etcdserverpb.KV/RangeStream";
export const PUT = "/etcdserverpb.KV/Put";
export const TXN = "/etcdserverpb.KV/Txn";
export const COMPACT = "/etcdserverpb.KV/Compact";
export const WATCH = "/etcdserverpb.Watch/Watch";
export const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";
export const DEFRAGMENT = "/etcdserverpb.Maintenance/Defragment";

/** Operations in a transaction. etcd allows 128 by default. */
const PUTS_PER_TXN = 100;
/** Requests at a time while a store is filled. */
const FILL_CLIENTS = 20;
const VALUE_BYTES = 256;

const encoder = new TextEncoder();

/** The range of all keys. */
export const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const VALUE: Uint8Array = new Uint8Array(VALUE_BYTES).fill(0x76);

/** Keys have the order of their numbers. */
export function keyOf(index: number): Uint8Array {
  return encoder.encode(`/calm/objects/${String(index).padStart(10, "0")}`);
}

export function putRequest(key: Uint8Array, value = VALUE): Uint8Array {
  return encodeMessage(api.PutRequest, { key, value });
}

export function rangeRequest(fields: Init<MessageOf<typeof api.RangeRequest>> = {}): Uint8Array {
  return encodeMessage(api.RangeRequest, { ...ALL, ...fields });
}

/** The numbers from 0 to count - 1, each once, in an order that looks random. */
export function* shuffled(count: number): Generator<number> {
  // A step visits all numbers if it has no common factor with `count`.
  let step = Math.floor(count * 0.618) | 1;
  while (gcd(step, count) !== 1) step += 2;
  for (let i = 0, at = 0; i < count; i++, at = (at + step) % count) yield at;
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b);
}

/** Puts the keys of these numbers, many in each transaction. */
export async function fill(
  wire: Wire,
  indexes: Iterator<number>,
  pairs = { keyOf, value: VALUE },
): Promise<void> {
  const work = async () => {
    const next = () => nextTxn(indexes, pairs);
    for (let request = next(); request !== undefined; request = next()) {
      await wire.unary(TXN, request);
    }
  };
  await Promise.all(Array.from({ length: FILL_CLIENTS }, work));
}

function nextTxn(
  indexes: Iterator<number>,
  pairs: { keyOf: typeof keyOf; value: Uint8Array },
): Uint8Array | undefined {
  const success = [];
  while (success.length < PUTS_PER_TXN) {
    const next = indexes.next();
    if (next.done === true) break;
    success.push({ requestPut: { key: pairs.keyOf(next.value), value: pairs.value } });
  }
  return success.length === 0 ? undefined : encodeMessage(api.TxnRequest, { success });
}
