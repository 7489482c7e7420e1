import { equalBytes } from "../../common/base/index.ts";
import { api, type Init } from "../../wire/proto/index.ts";
import type { Offer } from "./instance.ts";
import { encodeRecord, isPassing, keyOf, type Named, type Shelf, SHELVES } from "./layout.ts";

/** The keys of one instance, as the cluster has them. */
export type Standing = Readonly<Record<Shelf, api.KeyValue | undefined>>;

/** Reads the keys of instances at one revision, for `standingsOf`. */
export function standingsTxn(instances: readonly Named[]): Init<api.TxnRequest> {
  const keys = instances.flatMap((instance) => SHELVES.map((shelf) => keyOf(shelf, instance)));
  return { success: keys.map((key) => ({ requestRange: { key } })) };
}

export function standingsOf({ responses }: api.TxnResponse): Standing[] {
  const pairs = responses.map(({ responseRange }) => responseRange!.kvs[0]);
  return Array.from({ length: pairs.length / SHELVES.length }, (_, at) => {
    const [down, mark, up] = pairs.slice(at * SHELVES.length, (at + 1) * SHELVES.length);
    return { down, mark, up };
  });
}

/** The record to which `storeTxn` would write the same bytes, on whatever lease it is. */
export function unchangedRecord(offer: Offer, standing: Standing): api.KeyValue | undefined {
  const { up, down, mark } = standing;
  const [here, there] = isPassing(offer) && mark === undefined ? [up, down] : [down, up];
  if (here === undefined || there !== undefined) return undefined;
  return equalBytes(here.value, encodeRecord(offer)) ? here : undefined;
}

/** Whether `storeTxn` would change nothing. */
export function isStored(offer: Offer, standing: Standing, lease?: bigint): boolean {
  const record = unchangedRecord(offer, standing);
  return record !== undefined && record.lease === lease;
}

/** Whether another owner has stored the instance. A key without a lease has no owner. */
export function hasRival({ up, down }: Standing, lease?: bigint): boolean {
  const holder = (up ?? down)?.lease ?? 0n;
  return holder !== 0n && holder !== lease;
}

/** Deletes the records that are on this lease, unless another owner takes them meanwhile. */
export function withdrawals({ up, down }: Standing, lease?: bigint): Init<api.TxnRequest>[] {
  return [up, down]
    .filter((pair): pair is api.KeyValue => pair !== undefined && pair.lease === lease)
    .map((pair) => ({
      compare: [{ key: pair.key, target: api.COMPARE_TARGET.LEASE, lease: pair.lease }],
      success: [{ requestDeleteRange: { key: pair.key } }],
    }));
}
