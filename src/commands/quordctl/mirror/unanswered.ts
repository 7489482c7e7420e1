import { equalBytes } from "../../../common/base/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { kv } from "../../../client/core/index.ts";
import type { Change } from "./changes.ts";
import { type Side, unless } from "./side.ts";

/** A transaction that was sent to the destination, and may or may not have been applied. */
export interface UnansweredWrite {
  readonly changes: readonly Change[];
  /** The last revision of the destination that was known when the write was sent. */
  readonly after: number;
}

/**
 * Whether a change of an unanswered write has reached the destination. The write was conditional,
 * so it is sought as the key's first change after the revision `after`. The condition also holds
 * for a key that a client has deleted, so a put may have created the key again. If the history is
 * compacted, any later value counts, so that a client's write is not overwritten on a guess.
 */
export async function wasApplied(side: Side, change: Change, after: number): Promise<boolean> {
  const { key, value } = change;
  const isResult = (pair: api.KeyValue | undefined): boolean =>
    pair && value ? equalBytes(pair.value, value) : pair === value;
  const { header, kvs } = await side.call(kv.range, { key });
  const [present] = kvs;
  if ((present?.modRevision ?? header.revision) <= after) return false;
  if (isResult(present)) return true;
  const search = firstChange(side, key, { from: after, to: header.revision });
  const first = await unless("compacted", search);
  if (first === undefined) return present !== undefined;
  if (isResult(first.pair)) return true;
  if (first.isDeletion) return wasApplied(side, change, first.revision);
  const createdAt = present?.createRevision ?? 0;
  return createdAt > first.revision && wasApplied(side, change, createdAt - 1);
}

/**
 * Finds by bisection what the key's first change after `from` has left. The search may miss a key
 * that was created and deleted again, so it begins at the likeliest revision.
 */
async function firstChange(
  side: Side,
  key: Uint8Array,
  { from, to }: { from: number; to: number },
): Promise<{ pair: api.KeyValue | undefined; revision: number; isDeletion: boolean }> {
  const read = async (revision: number): Promise<api.KeyValue | undefined> =>
    (await side.call(kv.range, { key, revision })).kvs[0];
  const before = await read(from);
  for (let middle = from + 1; middle < to; middle = Math.ceil((from + to) / 2)) {
    if ((await read(middle))?.modRevision === before?.modRevision) from = middle;
    else to = middle;
  }
  const pair = await read(to);
  return { pair, revision: to, isDeletion: before !== undefined && pair === undefined };
}
