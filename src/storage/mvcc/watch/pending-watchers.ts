import type { Watcher } from "./watcher.ts";

/** A watcher that starts at least this many revisions in the past waits for others. */
const FAR_REVISIONS = 1000;

/**
 * New watchers that start far in the past. A client that reconnects opens its watches one after
 * the other, and each would read the history alone. So they wait here, and then begin together.
 */
export class PendingWatchers {
  /**
   * Called when the first watcher begins to wait. It must arrange for `admit` to be called later.
   * If it is not set, no watcher waits.
   */
  gather: (() => void) | undefined;
  readonly #watchers = new Set<Watcher>();
  readonly #begin: (watcher: Watcher) => void;

  constructor(begin: (watcher: Watcher) => void) {
    this.#begin = begin;
  }

  get count(): number {
    return this.#watchers.size;
  }

  /** Lets the watcher begin, now or at `admit`. `revision` is the published one. */
  add(watcher: Watcher, revision: number): void {
    if (revision - watcher.next < FAR_REVISIONS || this.gather === undefined) this.#begin(watcher);
    else if (this.#watchers.add(watcher).size === 1) this.gather();
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  admit(): void {
    for (const watcher of this.#watchers) this.#begin(watcher);
    this.#watchers.clear();
  }
}
