/** Each lock of a session has a key of its own, so that tasks of a session exclude each other. */
import { bytesToText } from "../../common/base/index.ts";
import { kv, lease } from "../core/index.ts";
import type { Session } from "../recipes/index.ts";

const DELETE = { ...kv.deleteRange, retry: "repeatable" } as const;

/** The numbers begin at random, so that no other key of a lease is taken for a turn. */
const FIRST = Math.floor((1 + Math.random()) * 2 ** 40);
let next = FIRST;
const open = new Set<number>();

export interface LockEntry {
  /** The end of the lock's key. */
  readonly suffix: string;
  /** Call when the lock is neither held nor waited for any more. */
  end(): void;
}

export function beginLockEntry(session: Session): LockEntry {
  const id = next++;
  open.add(id);
  // A user who may not read all keys of the lease goes without this.
  session.onPossibleRestore = () => void deleteEndedEntries(session).catch(() => {});
  return { suffix: `-${id}`, end: () => open.delete(id) };
}

/**
 * A restore from a backup brings back the keys of released locks. They would block these locks for
 * as long as the session renews its lease.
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
