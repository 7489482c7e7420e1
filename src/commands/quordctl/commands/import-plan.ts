import {
  bytesToKey,
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  keyAfter,
} from "../../../common/base/index.ts";
import type { api, KeyRange } from "../../../wire/proto/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import type { KeyChange, Read } from "../../../client/history/index.ts";
import { list } from "./stored-keys.ts";

type Pair = Pick<api.KeyValue, "key" | "value">;

/** What an import has to change, as long as `range` stays as it was at `revision`. */
export interface Plan {
  readonly range: KeyRange;
  readonly revision: number;
  /** In key order. */
  readonly changes: readonly KeyChange[];
  /** Keys that have their value already. */
  readonly unchanged: readonly Uint8Array[];
  /** Keys that only their leases save from pruning: they belong to programs that are running. */
  readonly leased: number;
}

const NOTHING: Plan = {
  range: prefixRange(EMPTY_BYTES),
  revision: 0,
  changes: [],
  unchanged: [],
  leased: 0,
};

/** `wanted` is in key order. Other keys with the prefix `pruned` are to go. Throws `Exit`. */
export async function planImport(
  read: Read,
  wanted: readonly Pair[],
  pruned: Uint8Array | undefined,
): Promise<Plan> {
  const range = pruned === undefined ? spanOf(wanted) : prefixRange(pruned);
  if (range === undefined) return NOTHING;
  const { revision, pairs } = await list(read, range);
  const others = new Map(pairs.map((pair) => [bytesToKey(pair.key), pair]));
  const puts: KeyChange[] = [];
  const unchanged: Uint8Array[] = [];
  for (const pair of wanted) {
    const before = others.get(bytesToKey(pair.key));
    others.delete(bytesToKey(pair.key));
    const lease = before?.lease ?? 0n;
    const after = { ...pair, lease, createRevision: 0, modRevision: 0, version: 0 };
    if (before !== undefined && equalBytes(before.value, pair.value)) unchanged.push(pair.key);
    else puts.push({ before, after });
  }
  const strays = pruned === undefined ? [] : [...others.values()];
  const deletes = strays
    .filter(({ lease }) => lease === 0n)
    .map((before) => ({ before, after: undefined }));
  return {
    range,
    revision,
    changes: [...puts, ...deletes].toSorted((a, b) => compareBytes(keyOf(a), keyOf(b))),
    unchanged,
    leased: strays.length - deletes.length,
  };
}

function spanOf(pairs: readonly Pair[]): KeyRange | undefined {
  return pairs[0] && { key: pairs[0].key, rangeEnd: keyAfter(pairs.at(-1)!.key) };
}

function keyOf({ before, after }: KeyChange): Uint8Array {
  return (after ?? before)!.key;
}
