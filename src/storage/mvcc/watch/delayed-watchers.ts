import type { Watcher } from "./watcher.ts";

/** A compaction is urgent while a client waits for it, or space is short. */
export type Urgency = "usual" | "urgent";

/**
 * For how long a watcher may delay compactions, since the file grows: in all, with a full stream,
 * and if the compaction is urgent. An urgent one waits only for the member's own reads.
 */
const HOLD_SECONDS_MAX = { all: 10, full: 3, urgent: 2 };

interface Hold {
  /** The stream's `drains` at the last tick at which it was full. */
  drainsWhenFull?: number;
  heldSeconds: number;
  fullSeconds: number;
}

/**
 * Watchers that were current, or began nearly so, and whose clients keep reading. They are behind
 * because a previous pair was not in memory, a revision was large, or a burst has filled their
 * stream. Compactions keep what they still need, for a short time.
 */
export class DelayedWatchers {
  readonly #watchers = new Map<Watcher, Hold>();

  add(watcher: Watcher): void {
    this.#watchers.set(watcher, { heldSeconds: 0, fullSeconds: 0 });
  }

  has(watcher: Watcher): boolean {
    return this.#watchers.has(watcher);
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  /** Whether a compaction is to wait for a watcher that lacks this revision or an earlier one. */
  lack(revision: number, urgency: Urgency): boolean {
    for (const [{ next, stream }, { heldSeconds }] of this.#watchers) {
      if (next > revision) continue;
      if (urgency === "usual") return true;
      if (stream.hasCapacity && heldSeconds < HOLD_SECONDS_MAX.urgent) return true;
    }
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
      const holds = watcher.next <= compactedRevision;
      hold.heldSeconds = holds ? hold.heldSeconds + 1 : 0;
      hold.fullSeconds = holds ? hold.fullSeconds + Number(!hasCapacity) : 0;
      const { all, full } = HOLD_SECONDS_MAX;
      if (isStuck || hold.heldSeconds >= all || hold.fullSeconds >= full) this.delete(watcher);
      if (!hasCapacity) hold.drainsWhenFull = drains;
    }
  }
}
