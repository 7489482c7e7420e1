/** Entries kept, 12 bytes each. Older ones are overwritten. */
const ENTRIES_MAX = 1 << 17;

/**
 * The latest creations and deletions of keys. They give the number of keys at a past revision from
 * the present number: a range had as many keys at revision R as it has now, less those created
 * since R, plus those deleted since R.
 *
 * An entry's slot may since have been reused for another key only if the entry is not after the
 * compacted revision. That is harmless, because no read goes back that far.
 */
export class LivenessLog {
  readonly #mains = new Float64Array(ENTRIES_MAX);
  /** The slot times two, plus one for a deletion. */
  readonly #changes = new Int32Array(ENTRIES_MAX);
  #length = 0;
  /** The length at the last `clear`. */
  #cleared = 0;
  /** The revision of the newest entry that is no longer kept. */
  #lostMain = 0;

  add(main: number, slot: number, live: boolean): void {
    const at = this.#length++ % ENTRIES_MAX;
    this.#lostMain = Math.max(this.#lostMain, this.#mains[at]!);
    this.#mains[at] = main;
    this.#changes[at] = (slot << 1) | (live ? 0 : 1);
  }

  /** Drops all entries, as if they were overwritten. */
  clear(): void {
    this.#cleared = this.#length;
    this.#lostMain = this.#mains[(this.#length - 1) & (ENTRIES_MAX - 1)]!;
  }

  /** The number of the next entry. */
  get end(): number {
    return this.#length;
  }

  /** Whether the entry is still kept. */
  has(entry: number): boolean {
    return entry >= this.#oldest;
  }

  /** How many entries are newer than `revision`; undefined when some of them are lost. */
  entriesSince(revision: number): number | undefined {
    if (revision < this.#lostMain) return undefined;
    let from = this.#oldest;
    let to = this.#length;
    while (from < to) {
      const middle = Math.floor((from + to) / 2);
      if (this.#mains[middle & (ENTRIES_MAX - 1)]! > revision) to = middle;
      else from = middle + 1;
    }
    return this.#length - from;
  }

  get #oldest(): number {
    return Math.max(this.#cleared, this.#length - ENTRIES_MAX);
  }

  slot(entry: number): number {
    return this.#changes[entry & (ENTRIES_MAX - 1)]! >>> 1;
  }

  /** 1 for a creation, -1 for a deletion. */
  change(entry: number): number {
    return 1 - 2 * (this.#changes[entry & (ENTRIES_MAX - 1)]! & 1);
  }
}
