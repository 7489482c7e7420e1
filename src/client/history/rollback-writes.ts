/** For a rollback that the client plans: chooses the writes, counts them, and commits them. */
import { copyBytes, equalBytes } from "../../common/base/index.ts";
import { api, type ErrorName, fail, type Init } from "../../wire/proto/index.ts";
import { kv, type Source, StatusError } from "../core/index.ts";
import { commitGuarded, type GuardedTxn, type SendTxn } from "../recipes/index.ts";
import { type KeyChange, keyOf, kindOf } from "./diff.ts";

export interface RollbackCounts {
  readonly added: number;
  readonly changed: number;
  readonly deleted: number;
  /** Keys that differ, but stay as they are, because they have a lease in one of the states. */
  readonly skipped: readonly Uint8Array[];
}

export interface RolledBack extends RollbackCounts {
  /** The new revision; undefined if no key differed. A rollback to `revision - 1` undoes it. */
  readonly revision: number | undefined;
}

/** Decides which differences are written, and counts them. */
export class RollbackTally {
  readonly counts = { added: 0, changed: 0, deleted: 0, skipped: [] as Uint8Array[] };
  readonly #skipsLeased: boolean;
  #writes = 0;
  #bytes = 0;

  constructor({ skipsLeased = true }: { readonly skipsLeased?: boolean } = {}) {
    this.#skipsLeased = skipsLeased;
  }

  /**
   * Returns whether the change has to be written, and counts it if so. It is not written if value
   * and lease stay the same. With `skipsLeased`, nor is it if the key has a lease before or after:
   * such a key may belong to a running program, as a lock does, and is added to `skipped`.
   */
  admits(change: KeyChange): boolean {
    if (isSame(change)) return false;
    const { before, after } = change;
    if (this.#skipsLeased && (before?.lease || after?.lease)) {
      this.counts.skipped.push(copyBytes(keyOf(change)));
      return false;
    }
    this.counts[kindOf(change)]++;
    this.#writes++;
    const valueBytes = Math.max(before?.value.length ?? 0, after?.value.length ?? 0);
    this.#bytes += keyOf(change).length + valueBytes;
    return true;
  }

  /** The error for the rollback limit that the writes so far exceed; undefined if there is none. */
  get excess(): ErrorName | undefined {
    if (this.#writes > api.ROLLBACK_LIMITS.writes) return "rollbackTooMany";
    return this.#bytes > api.ROLLBACK_LIMITS.bytes ? "rollbackTooLarge" : undefined;
  }
}

/**
 * Plans the operations. Rejects with `StatusError`, also if they exceed the limits of a rollback.
 */
export async function planWrites(
  changes: AsyncIterable<KeyChange>,
  tally: RollbackTally = new RollbackTally(),
): Promise<{ counts: RollbackCounts; operations: Init<api.RequestOp>[] }> {
  const operations: Init<api.RequestOp>[] = [];
  for await (const change of changes) {
    if (tally.admits(change)) operations.push(operationOf(change));
    if (tally.excess !== undefined) throw refusal(tally.excess);
  }
  return { counts: tally.counts, operations };
}

interface CommitOptions {
  readonly send?: SendTxn | undefined;
  /** A new tally, which chooses among the changes. The default one skips keys with a lease. */
  readonly tally?: RollbackTally;
}

/** Makes the changes in one transaction, unless the range has changed. Rejects as `rollBack` does. */
export async function commitWrites(
  source: Source,
  guard: Omit<GuardedTxn, "operations">,
  changes: AsyncIterable<KeyChange>,
  { send = (request) => source.call(kv.txn, request), tally }: CommitOptions = {},
): Promise<RolledBack> {
  const { counts, operations } = await planWrites(changes, tally);
  const made = await commitGuarded(send, { ...guard, operations });
  if (made === undefined) throw refusal("rollbackConflict");
  return { revision: operations.length > 0 ? made : undefined, ...counts };
}

export function operationOf({ before, after }: KeyChange): Init<api.RequestOp> {
  return after ? { requestPut: after } : { requestDeleteRange: { key: before!.key } };
}

export function isSame({ before, after }: KeyChange): boolean {
  if (before === undefined || after === undefined) return false;
  return before.lease === after.lease && equalBytes(before.value, after.value);
}

export function refusal(name: ErrorName): StatusError {
  const { code, message } = fail(name);
  return new StatusError(code, message);
}
