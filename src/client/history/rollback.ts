/**
 * Gives a range the values that it had at a revision, in one new revision. A quord server plans and
 * commits that itself. For a server that cannot, such as etcd, the plan is made here, and sent as
 * one transaction within its limits. So it is for one key whose file records have changed.
 */
import { bytesToKey } from "../../common/base/index.ts";
import { api, type Init, type KeyRange } from "../../wire/proto/index.ts";
import {
  history,
  ifImplemented,
  kv,
  pagesOf,
  type Read,
  type Source,
  StatusError,
} from "../core/index.ts";
import { commitGuarded } from "../recipes/index.ts";
import { changedPairs, type KeyChange, keyOf } from "./diff.ts";
import { dryRun } from "./dry-run.ts";
import { recordChanges } from "./file-records.ts";
import {
  commitWrites,
  isSame,
  planWrites,
  type RollbackCounts,
  type RolledBack,
  refusal,
} from "./rollback-writes.ts";

const LIMITS = api.ROLLBACK_LIMITS;
const PAGE_KEYS = 5000;
/** A dry run changes nothing, so it may be repeated at another member. */
const DRY_RUN = { ...history.rollback, retry: "repeatable" } as const;

export interface RollbackQuery {
  readonly range: KeyRange;
  readonly to: number;
  /**
   * The revision of a preview. A change in the range after that revision makes the rollback fail.
   */
  readonly seen?: number | undefined;
}

/**
 * What a rollback would do. If the preview is passed to `rollBack`, the rollback makes exactly
 * these changes or is refused.
 */
export interface RollbackPreview extends RollbackQuery, RollbackCounts {
  readonly seen: number;
  /** The error that would refuse the rollback now. etcd names none. */
  readonly refusal: StatusError | undefined;
}

/** Needs only the right to read the range. Rejects with `StatusError`. */
export async function previewRollback(
  source: Source,
  { range, to }: Omit<RollbackQuery, "seen">,
): Promise<RollbackPreview> {
  const answer = await planAtServer(source, { range, to });
  if (answer !== undefined) {
    const error = answer.refusal ? new StatusError(answer.refusalCode, answer.refusal) : undefined;
    return { range, to, seen: answer.header.revision, refusal: error, ...countsOf(answer) };
  }
  const seen = await checkedRevision(source, { range, to });
  const changes = rollbackChanges(source, { range, to, seen, skipped: [] });
  const { counts, operations } = await planWrites(changes);
  // A proxy with leased keys lacks the method Rollback, but the members behind it can tell.
  const txn = { range, revision: seen, present: [], operations };
  const error = await dryRun(source, (send) => commitGuarded(send, txn));
  return { range, to, seen, refusal: error, ...counts };
}

/**
 * The writes of a preview in key order, with values: `before` is the pair at the revision `seen`,
 * and `after` the pair at `to`.
 */
export async function* rollbackChanges(
  source: Source,
  { range, to, seen, skipped }: Pick<RollbackPreview, "range" | "to" | "seen" | "skipped">,
): AsyncGenerator<KeyChange, void> {
  const left = new Set(skipped.map((key) => bytesToKey(key)));
  const read = (request: Init<api.RangeRequest>) => source.call(kv.range, request);
  for await (const change of changedPairs({ read, range, from: seen, to })) {
    if (!isSame(change) && !left.has(bytesToKey(keyOf(change)))) yield change;
  }
  if (skipped.length === 0) yield* await changedRecords(source, { range, to, seen });
}

function changedRecords(source: Source, { range, to, seen }: RollbackQuery): Promise<KeyChange[]> {
  const at =
    (revision: number | undefined): Read =>
    (request) =>
      source.call(kv.range, { ...request, revision });
  return recordChanges(range, { before: at(seen), after: at(to) });
}

/**
 * Rolls the range back to the revision `to`. Rejects with the `StatusError` `rollbackConflict` if
 * the range has changed after `seen`, and with `TxnOverLimit` at a limit of etcd. Repeating a
 * rollback writes nothing more: with the same `seen` it is a conflict, and without `seen` it finds
 * nothing to change.
 */
export async function rollBack(source: Source, query: RollbackQuery): Promise<RolledBack> {
  const plan = await planAtServer(source, query);
  const answer = plan && (await ifImplemented(source.call(history.rollback, requestOf(query))));
  if (answer === undefined) return commitHere(source, query);
  return { revision: answer.revision || undefined, ...countsOf(answer) };
}

/**
 * A dry run. Resolves with undefined if the server lacks the method, or if file records outside the
 * range have to be written.
 */
async function planAtServer(
  source: Source,
  query: RollbackQuery,
): Promise<api.RollbackResponse | undefined> {
  const answer = await ifImplemented(source.call(DRY_RUN, { ...requestOf(query), dryRun: true }));
  if (answer === undefined || answer.skipped.length > 0) return answer;
  const records = await changedRecords(source, { ...query, seen: answer.header.revision });
  return records.length === 0 ? answer : undefined;
}

function requestOf({ range, to, seen }: RollbackQuery): Init<api.RollbackRequest> {
  return { ...range, toRevision: to, seenRevision: seen };
}

/**
 * Checks the query as a quord member would, and returns the revision from which the plan starts.
 */
async function checkedRevision(source: Source, query: RollbackQuery): Promise<number> {
  const count = async (revision: number | undefined): Promise<number> => {
    const answer = await source.call(kv.range, { ...query.range, revision, countOnly: true });
    if (answer.count > LIMITS.keys) throw refusal("rollbackTooWide");
    return answer.header.revision;
  };
  if (query.to < 1) throw refusal("rollbackNoRevision");
  await count(query.to);
  const current = await count(query.seen);
  const seen = query.seen || current;
  if (query.to > seen) throw refusal("rollbackAhead");
  return seen;
}

async function commitHere(source: Source, query: RollbackQuery): Promise<RolledBack> {
  const { range, to } = query;
  const seen = await checkedRevision(source, query);
  const present: Uint8Array[] = [];
  const pages = pagesOf(range, { pageSize: PAGE_KEYS, at: { revision: seen } }, (rest) =>
    source.call(kv.range, { ...rest, keysOnly: true }),
  );
  for await (const pairs of pages) present.push(...pairs.map(({ key }) => key));
  const changes = rollbackChanges(source, { range, to, seen, skipped: [] });
  return commitWrites(source, { range, revision: seen, present }, changes);
}

function countsOf({ created, updated, deleted, skipped }: api.RollbackResponse): RollbackCounts {
  return { added: created, changed: updated, deleted, skipped };
}
