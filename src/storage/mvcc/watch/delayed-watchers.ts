import type { Watcher } from "./watcher.ts";

/** A watcher keeps compactions waiting for at most this many seconds, since the file grows. */
const HOLD_SECONDS_MAX = 60;

/**
 * Watchers that were current, or began nearly so, and whose clients keep up. They are behind
 * because a previous pair was not in memory, a revision was large, or a burst has filled their
 * stream. Compactions keep what they still need.
 */
export class DelayedWatchers {
  /** `wasFull` is the state of the watcher's stream at the last tick. */
  readonly #watchers = new Map<Watcher, { wasFull: boolean; heldSeconds: number }>();

  add(watcher: Watcher): void {
    this.#watchers.set(watcher, { wasFull: false, heldSeconds: 0 });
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
   * Call this once a second. Drops the watchers whose streams are full twice in a row, or whose
   * time is over. They are then behind like any other.
   */
  tick(compactedRevision: number): void {
    for (const [watcher, hold] of this.#watchers) {
      const isFull = !watcher.stream.hasCapacity;
      hold.heldSeconds = watcher.next > compactedRevision ? 0 : hold.heldSeconds + 1;
      if ((isFull && hold.wasFull) || hold.heldSeconds >= HOLD_SECONDS_MAX) this.delete(watcher);
      hold.wasFull = isFull;
    }
  }
}
