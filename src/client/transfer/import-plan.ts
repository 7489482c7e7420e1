import {
  bytesToKey,
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  keyAfter,
} from "../../common/base/index.ts";
import type { Entry } from "../../wire/key-files/index.ts";
import type { api, Init, KeyRange } from "../../wire/proto/index.ts";
import { prefixRange, type Read } from "../core/index.ts";
import { type KeyChange, keyOf, kindOf } from "../history/index.ts";
import { commitGuarded, type SendTxn } from "../recipes/index.ts";
import { refuseLeasedKeys } from "./leased-keys.ts";
import { list } from "./listing.ts";

type Pair = Pick<api.KeyValue, "key" | "value">;

/** What an import has to change, as long as `range` stays as it was at `revision`. */
export interface Plan {
  readonly range: KeyRange;
  readonly revision: number;
  /** The puts and deletes, in key order. */
  readonly changes: readonly KeyChange[];
  /** The keys that already have the wanted value and no lease, and so are not written. */
  readonly unchanged: readonly Uint8Array[];
  /**
   * The number of keys that would be pruned, but are kept because they have a lease: such keys
   * belong to running programs.
   */
  readonly leased: number;
}

const NOTHING: Plan = {
  range: prefixRange(EMPTY_BYTES),
  revision: 0,
  changes: [],
  unchanged: [],
  leased: 0,
};

/** The entries of a file as keys below a folder. */
export function pairsBelow(folder: Uint8Array, entries: readonly Entry[]): Pair[] {
  return entries.map(({ name, value }) => ({ key: concatBytes([folder, name]), value }));
}

/**
 * Plans an import. `wanted` is in key order. If `pruned` is given, other keys with that prefix are
 * to be deleted, unless they have a lease. If `seen` is the revision of an earlier plan, the result
 * is that plan again. Rejects as `read` does.
 */
export async function planImport(
  read: Read,
  wanted: readonly Pair[],
  pruned: Uint8Array | undefined,
  seen = 0,
): Promise<Plan> {
  const range = pruned === undefined ? spanOf(wanted) : prefixRange(pruned);
  if (range === undefined) return NOTHING;
  // Many other keys can lie between those of a short file. They matter only for pruning.
  const keys = new Set(wanted.map(({ key }) => bytesToKey(key)));
  const matters = ({ key }: Pair): boolean => pruned !== undefined || keys.has(bytesToKey(key));
  const { revision, pairs } = await list(read, range, seen, matters);
  const others = new Map(pairs.map((pair) => [bytesToKey(pair.key), pair]));
  const puts: KeyChange[] = [];
  const unchanged: Uint8Array[] = [];
  for (const pair of wanted) {
    const before = others.get(bytesToKey(pair.key));
    others.delete(bytesToKey(pair.key));
    const after = { ...pair, lease: 0n, createRevision: 0, modRevision: 0, version: 0 };
    if (before?.lease === 0n && equalBytes(before.value, pair.value)) unchanged.push(pair.key);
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

export type ImportCounts = Record<ReturnType<typeof kindOf> | "unchanged", number>;

export function countsOf(plan: Plan): ImportCounts {
  const counts = { added: 0, changed: 0, deleted: 0, unchanged: plan.unchanged.length };
  for (const change of plan.changes) counts[kindOf(change)]++;
  return counts;
}

/** Whether two plans for one file change the same keys, and replace the same versions of them. */
export function haveSameChanges({ changes: a }: Plan, { changes: b }: Plan): boolean {
  const isSame = (one: KeyChange, other: KeyChange) =>
    equalBytes(keyOf(one), keyOf(other)) && one.before?.modRevision === other.before?.modRevision;
  return a.length === b.length && a.every((change, at) => isSame(change, b[at]!));
}

/**
 * Makes all changes in one revision, and returns it. Resolves with undefined if another client has
 * changed the range first: then nothing was changed, and a new plan is needed. Rejects like
 * `commitGuarded` and `refuseLeasedKeys`. Only a put can give a key a lease, so the guard against
 * puts also notices a lease that is newer than the plan.
 *
 * A changed key needs no check that it still exists: its put has `ignoreLease`, and such a put
 * fails for a missing key.
 */
export async function commitImport(
  send: SendTxn,
  { range, revision, unchanged: present, changes }: Plan,
): Promise<number | undefined> {
  refuseLeasedKeys(changes.filter(({ before }) => before?.lease).map(keyOf));
  return commitGuarded(send, { range, revision, present, operations: changes.map(operationOf) });
}

function operationOf({ before, after }: KeyChange): Init<api.RequestOp> {
  if (after === undefined) return { requestDeleteRange: { key: before!.key } };
  return { requestPut: { key: after.key, value: after.value, ignoreLease: before !== undefined } };
}

/** The range from the first to the last of pairs in key order; undefined if there are none. */
export function spanOf(pairs: readonly Pair[]): KeyRange | undefined {
  return pairs[0] && { key: pairs[0].key, rangeEnd: keyAfter(pairs.at(-1)!.key) };
}
