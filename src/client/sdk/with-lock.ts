import { CODE } from "../../wire/proto/index.ts";
import { LockLostError } from "./api/errors.ts";
import type { Locks } from "./api/leases.ts";
import { callback } from "./arguments.ts";

/**
 * The abort reason of a lock that its holder has released. `withLock` allows the work to release
 * the lock early, but fails if the session or the client has ended.
 */
export const RELEASED = "the lock was released";

/** Makes `withLock` from the `lock` of a key space or a session. */
export function withLockOf<Options>(take: Locks<Options>["lock"]): Locks<Options>["withLock"] {
  return async (name, work, options) => {
    callback(work, "the work");
    const lock = await take(name, options);
    try {
      const result = await work(lock);
      const { reason } = lock.signal;
      if (lock.isHeld || reason?.message === RELEASED) return result;
      // After a pause of the process, the clock shows the loss before the signal does.
      throw reason ?? new LockLostError("the lease of the lock may have expired", CODE.aborted);
    } finally {
      await lock.release();
    }
  };
}
