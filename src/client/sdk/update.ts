import { backoffMs } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { UnavailableError } from "./api/errors.ts";
import type { CallOptions, Entry, UpdateOptions, Updater } from "./api/keys.ts";
import type { Txn, TxnResult } from "./api/txn.ts";
import { leaseIdOf } from "./arguments.ts";
import type { Core } from "./core.ts";
import { firstEntry } from "./entry.ts";
import { throwIfAborted } from "./failures.ts";
import { compare, op } from "./operations.ts";
import { read } from "./range.ts";
import { TxnBuilder } from "./txn.ts";

/**
 * After a conflict, `update` pauses for a random time. The upper bound of that time doubles with
 * each conflict.
 */
const BACKOFF = { firstMs: 4, maxMs: 500 };

/** Reads, changes and writes a key, until no other write has come between. */
export async function update(
  core: Core,
  key: Uint8Array,
  change: Updater,
  options: UpdateOptions,
): Promise<Entry | undefined> {
  const lease = options.lease === undefined ? undefined : leaseIdOf(options.lease);
  const { signal, deadline } = core.contextOf(options);
  const limits = (): CallOptions => ({ signal, timeoutMs: Math.max(deadline!.remainingMs!, 1) });
  for (let conflicts = 0; ; conflicts++) {
    const entry = firstEntry(await read(core, { key }, limits()));
    const value = await core.wait(Promise.resolve(change(entry)), limits());
    if (value === undefined) return entry;
    const swap = new TxnBuilder(core)
      .if(compare.modRevision(key, "=", entry?.modRevision ?? 0))
      .do(op.put(key, value, { lease: lease ?? entry?.lease }), op.get(key));
    // If the key is new, the write is not retried after an unknown outcome: if another client
    // deleted the key in between, both attempts would apply.
    const answer = await (entry === undefined ? swap.commit(limits()) : settle(swap, limits));
    if (answer.succeeded) return answer.results[1];
    await core.wait(sleep(Math.random() * backoffMs(BACKOFF, conflicts)), limits());
  }
}

/**
 * Commits a swap, and once more if its outcome is unknown: the comparison lets only one copy apply.
 * If the second copy fails, either the first copy or another client has written. Both may have
 * written the same value, so the outcome stays unknown.
 */
async function settle<S extends unknown[]>(
  swap: Txn<S>,
  limits: () => CallOptions,
): Promise<TxnResult<S, []>> {
  try {
    return await swap.commit(limits());
  } catch (error) {
    if (!(error instanceof UnavailableError && error.mayHaveApplied)) throw error;
    const second = await swap.commit(limits()).catch(() => undefined);
    if (second?.succeeded) return second;
    throwIfAborted(limits().signal);
    throw error;
  }
}
