import { equalBytes } from "../../common/base/index.ts";
import { rangesOf } from "../core/index.ts";
import { api, type Init } from "../../wire/proto/index.ts";
import type { Offer } from "./instance.ts";
import { encodeRecord, isPassing, keyOf, type Named, type KeyRoot, KEY_ROOTS } from "./layout.ts";

/** The stored pairs of one instance, one for each root. A missing key is undefined. */
export type InstanceKeys = Readonly<Record<KeyRoot, api.KeyValue | undefined>>;

/**
 * Builds the transaction that reads the keys of instances at one revision, for `instanceKeysOf`.
 */
export function instanceKeysTxn(instances: readonly Named[]): Init<api.TxnRequest> {
  const keys = instances.flatMap((instance) => KEY_ROOTS.map((root) => keyOf(root, instance)));
  return { success: keys.map((key) => ({ requestRange: { key } })) };
}

export function instanceKeysOf({ responses }: api.TxnResponse): InstanceKeys[] {
  const pairs = rangesOf(responses).map(({ kvs }) => kvs[0]);
  return Array.from({ length: pairs.length / KEY_ROOTS.length }, (_, at) => {
    const [down, mark, up] = pairs.slice(at * KEY_ROOTS.length, (at + 1) * KEY_ROOTS.length);
    return { down, mark, up };
  });
}

/**
 * The stored record, if `storeTxn` would write the same value to the same key. Its lease may
 * differ. Otherwise undefined.
 */
export function unchangedRecord(
  offer: Offer,
  instanceKeys: InstanceKeys,
): api.KeyValue | undefined {
  const { up, down, mark } = instanceKeys;
  const [here, there] = isPassing(offer) && mark === undefined ? [up, down] : [down, up];
  if (here === undefined || there !== undefined) return undefined;
  return equalBytes(here.value, encodeRecord(offer)) ? here : undefined;
}

/** Whether the offer is already stored on `lease` exactly as `storeTxn` would write it. */
export function isStored(offer: Offer, instanceKeys: InstanceKeys, lease?: bigint): boolean {
  const record = unchangedRecord(offer, instanceKeys);
  return record !== undefined && record.lease === lease;
}

/** Whether another owner has stored the instance. A key without a lease has no owner. */
export function hasRival({ up, down }: InstanceKeys, lease?: bigint): boolean {
  const holder = (up ?? down)?.lease ?? 0n;
  return holder !== 0n && holder !== lease;
}

/**
 * Builds a transaction for each of the instance's records that is on `lease`. It deletes the
 * record, unless another owner has moved the record to another lease by then.
 */
export function withdrawals({ up, down }: InstanceKeys, lease?: bigint): Init<api.TxnRequest>[] {
  return [up, down]
    .filter((pair): pair is api.KeyValue => pair !== undefined && pair.lease === lease)
    .map((pair) => ({
      compare: [{ key: pair.key, target: api.COMPARE_TARGET.LEASE, lease: pair.lease }],
      success: [{ requestDeleteRange: { key: pair.key } }],
    }));
}
