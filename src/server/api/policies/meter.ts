import type { Slices } from "../../../common/base/index.ts";
import type { KeyRange } from "../../../wire/proto/index.ts";
import type { ChangeList, Store } from "../../../storage/mvcc/index.ts";

/** Keys, and bytes of all revisions that are not compacted. */
export interface Amount {
  keys: number;
  bytes: number;
}

/**
 * What one prefix holds. Nothing of it is stored: the prefix is counted from the index, and each
 * later change is added.
 */
export class Meter {
  /** Undefined until the first count has ended. */
  used: Amount | undefined;
  /** What this member's proposals under way may add. */
  readonly reserved: Amount = { keys: 0, bytes: 0 };
  readonly #store: Store;
  readonly #range: Required<KeyRange>;
  /** The compacted revision at which the latest count began; undefined if changes were missed. */
  #countedAt: number | undefined;
  /** The changes since the running count began. */
  #sinceCount: Amount | undefined;
  /** The latest revision whose changes have not gone through `add`. */
  #missedRevision = 0;

  constructor(store: Store, range: Required<KeyRange>) {
    this.#store = store;
    this.#range = range;
  }

  get needsCount(): boolean {
    return this.#countedAt !== this.#store.compactedRevision;
  }

  /** Whether `used` may be wrong until a count has ended. */
  get isStale(): boolean {
    return this.needsCount || this.#sinceCount !== undefined;
  }

  /** Call when changes have not gone through `add`. */
  invalidate(): void {
    this.#countedAt = undefined;
    this.#missedRevision = this.#store.currentRevision;
  }

  /**
   * Call when a proposal of this member has been applied. If its changes have not gone through
   * `add`, what it has reserved stands for them until the next count.
   */
  applied(reserved: Amount): void {
    if (!this.needsCount || this.#missedRevision !== this.#store.currentRevision) return;
    for (const amount of [this.used, this.#sinceCount]) {
      if (amount === undefined) continue;
      amount.keys += reserved.keys;
      amount.bytes += reserved.bytes;
    }
  }

  /** Adds the change `i`, whose key has the prefix. */
  add(changes: ChangeList, i: number): void {
    if (this.used !== undefined) addChange(this.used, changes, i);
    if (this.#sinceCount !== undefined) addChange(this.#sinceCount, changes, i);
  }

  /** Counts the prefix anew. Only one count may run at a time. */
  *count(): Slices<void> {
    const total = { keys: 0, currentBytes: 0, storedBytes: 0 };
    const since = { keys: 0, bytes: 0 };
    this.#sinceCount = since;
    this.#countedAt = this.#store.compactedRevision;
    yield* this.#store.measureUsage(this.#range.key, this.#range.rangeEnd, () => total);
    this.used = { keys: total.keys + since.keys, bytes: total.storedBytes + since.bytes };
    this.#sinceCount = undefined;
  }
}

function addChange(amount: Amount, changes: ChangeList, i: number): void {
  if (changes.isDelete(i)) amount.keys--;
  else amount.bytes += changes.recordBytes(i);
  if (changes.isCreate(i)) amount.keys++;
}
