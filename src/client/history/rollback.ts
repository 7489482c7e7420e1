/**
 * Gives a range the values that it had at a revision, in one new revision. quord plans that itself.
 * For etcd and older quord the plan is made here, and sent as one transaction within their limits.
 */
import { bytesToKey, equalBytes } from "../../common/base/index.ts";
import { api, type ErrorName, fail, type Init, type KeyRange } from "../../wire/proto/index.ts";
import { history, kv, lease, pagesOf, StatusError } from "../core/index.ts";
import { commitGuarded } from "../recipes/index.ts";
import { changedPairs, type KeyChange, kindOf } from "./diff.ts";
import { ifImplemented, type Source } from "./source.ts";

const LIMITS = api.ROLLBACK_LIMITS;
const PAGE_KEYS = 5000;
/** A dry run changes nothing, so it may be repeated at another member. */
const DRY_RUN = { ...history.rollback, retry: "repeatable" } as const;

export interface RollbackQuery {
  readonly range: KeyRange;
  readonly to: number;
  /** The revision of a preview. A change in the range after it refuses the rollback. */
  readonly seen?: number | undefined;
}

export interface RollbackCounts {
  readonly added: number;
  readonly changed: number;
  readonly deleted: number;
  /** Keys that stay as they are, because the lease that they had is gone. */
  readonly skipped: readonly Uint8Array[];
}

/**
 * What a rollback would do. As a query of `rollBack`, it does just that or is refused; but it also
 * skips the keys whose lease has ended since.
 */
export interface RollbackPreview extends RollbackQuery, RollbackCounts {
  readonly seen: number;
}

export interface RolledBack extends RollbackCounts {
  /** The new revision; undefined if no key differed. A rollback to the one before undoes it. */
  readonly revision: number | undefined;
}

/** Needs only the right to read the range. Rejects with `StatusError`. */
export async function previewRollback(
  source: Source,
  { range, to }: Omit<RollbackQuery, "seen">,
): Promise<RollbackPreview> {
  const request = { ...range, toRevision: to, dryRun: true };
  const answer = await ifImplemented(source.call(DRY_RUN, request));
  if (answer !== undefined)
    return { range, to, seen: answer.header!.revision, ...countsOf(answer) };
  const plan = await planHere(source, { range, to });
  return { range, to, seen: plan.seen, ...plan.counts };
}

/**
 * Whether a rollback writes a key that has a lease, or gets one. Skipped keys do not count. That
 * takes one call, but at etcd and older quord a read of each key that differs. Rejects with
 * `StatusError`.
 */
export async function rollbackHasLease(source: Source, query: RollbackQuery): Promise<boolean> {
  const { range, to } = query;
  // With `seen`, a later change would refuse the question. It refuses the rollback in any case.
  const request = { ...range, toRevision: to, dryRun: true };
  const answer = await ifImplemented(source.call(DRY_RUN, request));
  if (answer?.hasLease !== undefined) return answer.hasLease;
  const seen = await checkedRevision(source, query);
  const isAlive = leaseLookup(source);
  for await (const { before, after } of rollbackChanges(source, { range, to, seen, skipped: [] })) {
    if ((before?.lease || after?.lease) && (await isAlive(after?.lease ?? 0n))) return true;
  }
  return false;
}

/** The writes of a preview in key order, with values: from the pair seen to the pair of `to`. */
export async function* rollbackChanges(
  source: Source,
  { range, to, seen, skipped }: Pick<RollbackPreview, "range" | "to" | "seen" | "skipped">,
): AsyncGenerator<KeyChange, void> {
  const left = new Set(skipped.map((key) => bytesToKey(key)));
  const read = (request: Init<api.RangeRequest>) => source.call(kv.range, request);
  for await (const change of changedPairs({ read, range, from: seen, to })) {
    if (!isSame(change) && !left.has(bytesToKey(keyOf(change)))) yield change;
  }
}

/**
 * Rejects with `StatusError`: `rollbackConflict` if the range has changed, and `TxnOverLimit` at a
 * limit of etcd. A rollback that is made twice changes nothing the second time.
 */
export async function rollBack(source: Source, query: RollbackQuery): Promise<RolledBack> {
  const { range, to, seen } = query;
  const request = { ...range, toRevision: to, seenRevision: seen };
  const answer = await ifImplemented(source.call(history.rollback, request));
  if (answer === undefined) return commitHere(source, query);
  return { revision: answer.revision || undefined, ...countsOf(answer) };
}

interface Plan {
  readonly counts: RollbackCounts;
  readonly seen: number;
  readonly operations: readonly Init<api.RequestOp>[];
}

async function planHere(source: Source, query: RollbackQuery): Promise<Plan> {
  const { range, to } = query;
  const seen = await checkedRevision(source, query);
  const isAlive = leaseLookup(source);
  const counts = { added: 0, changed: 0, deleted: 0 };
  const operations: Init<api.RequestOp>[] = [];
  const skipped: Uint8Array[] = [];
  let bytes = 0;
  for await (const change of rollbackChanges(source, { range, to, seen, skipped: [] })) {
    const { before, after } = change;
    const key = keyOf(change);
    if (after !== undefined && !(await isAlive(after.lease))) skipped.push(key);
    else {
      counts[kindOf(change)]++;
      operations.push(after ? { requestPut: after } : { requestDeleteRange: { key } });
      bytes += key.length + Math.max(before?.value.length ?? 0, after?.value.length ?? 0);
    }
    if (operations.length > LIMITS.writes) throw refusal("rollbackTooMany");
    if (bytes > LIMITS.bytes) throw refusal("rollbackTooLarge");
  }
  return { seen, operations, counts: { ...counts, skipped } };
}

/** The revision that a plan leads from, once the query has passed the checks of a member. */
async function checkedRevision(source: Source, query: RollbackQuery): Promise<number> {
  const count = async (revision: number | undefined): Promise<number> => {
    const answer = await source.call(kv.range, { ...query.range, revision, countOnly: true });
    if (answer.count > LIMITS.keys) throw refusal("rollbackTooWide");
    return answer.header!.revision;
  };
  if (query.to < 1) throw refusal("rollbackNoRevision");
  await count(query.to);
  const current = await count(query.seen);
  const seen = query.seen || current;
  if (query.to > seen) throw refusal("rollbackAhead");
  return seen;
}

async function commitHere(source: Source, query: RollbackQuery): Promise<RolledBack> {
  const { range } = query;
  const plan = await planHere(source, query);
  const { seen: revision, operations } = plan;
  const present: Uint8Array[] = [];
  const pages = pagesOf(range, { pageSize: PAGE_KEYS }, (rest) =>
    source.call(kv.range, { ...rest, revision, keysOnly: true }),
  );
  for await (const pairs of pages) present.push(...pairs.map(({ key }) => key));
  const send = (request: Init<api.TxnRequest>) => source.call(kv.txn, request);
  const made = await commitGuarded(send, { range, revision, present, operations }).catch(
    (error: unknown) => {
      // A lease that has ended since the plan is a concurrent change, too.
      if (error instanceof StatusError && error.is("leaseNotFound")) return undefined;
      throw error;
    },
  );
  if (made === undefined) throw refusal("rollbackConflict");
  return { revision: operations.length > 0 ? made : undefined, ...plan.counts };
}

/** Whether a key can be put with this lease. Asks once for each lease. */
function leaseLookup(source: Source): (id: bigint) => Promise<boolean> {
  const known = new Map([[0n, true]]);
  return async (ID) => {
    if (!known.has(ID)) known.set(ID, (await source.call(lease.timeToLive, { ID })).TTL >= 0);
    return known.get(ID)!;
  };
}

const keyOf = ({ before, after }: KeyChange): Uint8Array => (after ?? before)!.key;

function isSame({ before, after }: KeyChange): boolean {
  if (before === undefined || after === undefined) return false;
  return before.lease === after.lease && equalBytes(before.value, after.value);
}

function countsOf({ created, updated, deleted, skipped }: api.RollbackResponse): RollbackCounts {
  return { added: created, changed: updated, deleted, skipped };
}

function refusal(name: ErrorName): StatusError {
  const { code, message } = fail(name);
  return new StatusError(code, message);
}
