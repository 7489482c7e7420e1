import type { Changes } from "./history.ts";
import type { Watcher } from "./watcher.ts";

/** A watcher that starts at least this many revisions in the past waits for others. */
const FAR_REVISIONS = 1000;
/**
 * A watcher of a range may also wait if it has this many bytes of records to read, and does so from
 * about twice as many. A watcher of one key does not: that is how a lock waits for its predecessor,
 * and beside large writes it starts this far back after a few milliseconds.
 */
const FAR_BYTES = 4 * 1024 * 1024;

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
  /** The latest published revisions, until they have `FAR_BYTES`: the first one, and their bytes. */
  #recentFrom: number | undefined;
  #recentBytes = 0;
  /** At least `FAR_BYTES` were published from this revision on. */
  #farFrom = 0;

  constructor(begin: (watcher: Watcher) => void) {
    this.#begin = begin;
  }

  get count(): number {
    return this.#watchers.size;
  }

  /** Lets the watcher begin, now or at `admit`. `revision` is the published one. */
  add(watcher: Watcher, revision: number): void {
    const { next, range } = watcher;
    const isFar =
      revision - next >= FAR_REVISIONS || (range.kind === "span" && next <= this.#farFrom);
    if (!isFar || this.gather === undefined) this.#begin(watcher);
    else if (this.#watchers.add(watcher).size === 1) this.gather();
  }

  published({ revision, bytes }: Changes): void {
    this.#recentFrom ??= revision;
    this.#recentBytes += bytes;
    if (this.#recentBytes < FAR_BYTES) return;
    this.#farFrom = this.#recentFrom;
    this.#recentFrom = undefined;
    this.#recentBytes = 0;
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  admit(): void {
    for (const watcher of this.#watchers) this.#begin(watcher);
    this.#watchers.clear();
  }
}
