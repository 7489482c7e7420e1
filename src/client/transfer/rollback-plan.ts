/**
 * Plans the rollback of a range to a state that the cluster no longer has, such as a backup's. That
 * state may come from another cluster, so its revisions cannot be compared, and all values are
 * compared instead.
 */
import { copyBytes } from "../../common/base/index.ts";
import { api, type KeyRange } from "../../wire/proto/index.ts";
import { kv, lease, type Read, type Source } from "../core/index.ts";
import {
  commitWrites,
  type KeyChange,
  recordChanges,
  RollbackTally,
  type RolledBack,
} from "../history/index.ts";
import type { SendTxn } from "../recipes/index.ts";
import type { ChangeFile } from "./change-file.ts";
import { merged, pairsOf } from "./pair-streams.ts";

export interface RollbackPlan {
  readonly range: KeyRange;
  /** The header of the cluster's first answer. The plan has seen all changes up to its revision. */
  readonly header: api.ResponseHeader;
  readonly tally: RollbackTally;
  /**
   * The keys of the range in the cluster; undefined if there are too many for one transaction to
   * check.
   */
  readonly present: readonly Uint8Array[] | undefined;
  /** The writes in key order, with values. */
  readonly writes: () => AsyncGenerator<KeyChange, void>;
}

interface PlanQuery {
  readonly range: KeyRange;
  readonly readWanted: Read;
  readonly file: ChangeFile;
  /** Whether a key stays as it is if it has a lease in one of the two states. */
  readonly skipsLeased: boolean;
}

/**
 * Compares the cluster with what `readWanted` answers, and keeps the differences in `file`. The
 * cluster is not read at a fixed revision, because a compaction could remove that revision. This is
 * safe, since the writes fail if their keys have changed. Rejects with `StatusError`, or as
 * `readWanted` and `file` do.
 */
export async function planRollback(source: Source, query: PlanQuery): Promise<RollbackPlan> {
  const { range, readWanted, file, skipsLeased } = query;
  const read: Read = (request) => source.call(kv.range, request);
  const { header } = await read({ ...range, countOnly: true });
  const tally = new RollbackTally({ skipsLeased });
  const withLiveLease = leaseReplacer(source);
  let present: Uint8Array[] | undefined = [];
  for await (const found of merged(pairsOf(read, range), pairsOf(readWanted, range))) {
    const change = skipsLeased ? found : await withLiveLease(found);
    const { before, after } = change;
    if (before && present?.push(copyBytes(before.key)) === api.ROLLBACK_LIMITS.keys + 1) {
      present = undefined;
    }
    if (tally.admits(change)) await file.add({ prevKv: before, kv: after });
  }
  const isSkipped = tally.counts.skipped.length > 0;
  const records = isSkipped ? [] : await recordChanges(range, { before: read, after: readWanted });
  for (const change of records) {
    if (tally.admits(change)) await file.add({ prevKv: change.before, kv: change.after });
  }
  return { range, header: header, tally, present, writes: () => file.writes() };
}

/**
 * Makes a function that replaces the wanted lease of a change if that lease has ended. The key then
 * keeps its present lease, so that a program that has registered again still expires. A key
 * without a present lease gets none.
 */
function leaseReplacer(source: Source): (change: KeyChange) => Promise<KeyChange> {
  const endings = new Map<bigint, Promise<boolean>>();
  const hasEnded = async (ID: bigint): Promise<boolean> =>
    (await source.call(lease.timeToLive, { ID })).TTL < 0;
  return async ({ before, after }) => {
    const presentLease = before?.lease ?? 0n;
    if (!after?.lease || after.lease === presentLease) return { before, after };
    const isEnded = await endings.getOrInsertComputed(after.lease, hasEnded);
    return { before, after: isEnded ? { ...after, lease: presentLease } : after };
  };
}

/**
 * False if the plan exceeds the limits of a rollback in one transaction. A server's own limits may
 * be lower, so true is no guarantee.
 */
export function mayBeAtomic({ present, tally }: RollbackPlan): boolean {
  return present !== undefined && tally.excess === undefined;
}

/** Writes a plan that `mayBeAtomic` in one transaction. Rejects as `rollBack` does. */
export async function commitAtOnce(
  source: Source,
  plan: RollbackPlan,
  send?: SendTxn,
): Promise<RolledBack> {
  const { range, header, present, tally } = plan;
  const guard = { range, revision: header.revision, present: present! };
  // The plan has chosen the writes already.
  const options = { send, tally: new RollbackTally({ skipsLeased: false }) };
  const done = await commitWrites(source, guard, plan.writes(), options);
  return { ...done, skipped: tally.counts.skipped };
}
