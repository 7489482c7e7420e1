/**
 * Each attempt of a session to get a lock is a lock entry, and has a key of its own. So tasks that
 * share a session still exclude each other.
 */
import { bytesToText } from "../../common/base/index.ts";
import { kv, lease } from "../core/index.ts";
import type { Session } from "../recipes/index.ts";

const DELETE = { ...kv.deleteRange, retry: "repeatable" } as const;

/** Entries are numbered from a random start, so that no other key of the lease looks like one. */
const FIRST = Math.floor((1 + Math.random()) * 2 ** 40);
let next = FIRST;
const open = new Set<number>();

export interface LockEntry {
  /** The suffix of the entry's key. */
  readonly suffix: string;
  /** Call when the lock is neither held nor waited for any more. */
  end(): void;
}

export function beginLockEntry(session: Session): LockEntry {
  const id = next++;
  open.add(id);
  // Errors are ignored: a user who may not read all keys of the lease gets no such clean-up.
  session.onPossibleRestore = () => void deleteEndedEntries(session).catch(() => {});
  return { suffix: `-${id}`, end: () => open.delete(id) };
}

/**
 * Deletes the keys of entries that have ended. A restore from a backup brings back the keys of
 * released locks. They would block these locks for as long as the session renews its lease.
 */
async function deleteEndedEntries({ client, leaseId: ID, signal }: Session): Promise<void> {
  const mark = `/${BigInt.asUintN(64, ID).toString(16)}-`;
  const { keys } = await client.call(lease.timeToLive, { ID, keys: true }, { signal });
  for (const key of keys) {
    const id = Number(bytesToText(key).split(mark).slice(1).at(-1));
    const hasEnded = id >= FIRST && id < next && !open.has(id);
    if (hasEnded) await client.call(DELETE, { key }, { signal });
  }
}
