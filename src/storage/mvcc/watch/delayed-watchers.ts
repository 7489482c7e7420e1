import type { Watcher } from "./watcher.ts";

/** A watcher keeps compactions waiting for at most this many seconds, since the file grows. */
const HOLD_SECONDS_MAX = 60;

interface Hold {
  /** The stream's `drains` at the last tick at which it was full. */
  drainsWhenFull?: number;
  heldSeconds: number;
}

/**
 * Watchers that were current, or began nearly so, and whose clients keep reading. They are behind
 * because a previous pair was not in memory, a revision was large, or a burst has filled their
 * stream. Compactions keep what they still need.
 */
export class DelayedWatchers {
  readonly #watchers = new Map<Watcher, Hold>();

  add(watcher: Watcher): void {
    this.#watchers.set(watcher, { heldSeconds: 0 });
  }

  has(watcher: Watcher): boolean {
    return this.#watchers.has(watcher);
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  /** Whether a watcher lacks this revision or an earlier one. */
  lack(revision: number): boolean {
    for (const { next } of this.#watchers.keys()) if (next <= revision) return true;
    return false;
  }

  /**
   * Call this once a second. Drops the watchers whose streams have stayed full since the last call,
   * or whose time is over. They are then behind like any other.
   */
  tick(compactedRevision: number): void {
    for (const [watcher, hold] of this.#watchers) {
      const { hasCapacity, drains } = watcher.stream;
      const isStuck = !hasCapacity && hold.drainsWhenFull === drains;
      hold.heldSeconds = watcher.next > compactedRevision ? 0 : hold.heldSeconds + 1;
      if (isStuck || hold.heldSeconds >= HOLD_SECONDS_MAX) this.delete(watcher);
      if (!hasCapacity) hold.drainsWhenFull = drains;
    }
  }
}
