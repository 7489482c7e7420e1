/** An amount counts as one of the largest from this part of the very largest on. */
const NEARLY = 7 / 8;

/** An amount for each holder. Only holders with a positive amount take memory. */
export class Tally<Key> {
  readonly #amounts = new Map<Key, number>();
  #total = 0;
  /** No amount exceeds `#peak`. `#leader` has had that amount, and may have less by now. */
  #peak = 0;
  #leader: Key | undefined;

  get total(): number {
    return this.#total;
  }

  of(key: Key): number {
    return this.#amounts.get(key) ?? 0;
  }

  /** The amounts for a report. */
  use(limit = Infinity): { used: number; limit: number; amounts: ReadonlyMap<Key, number> } {
    return { used: this.#total, limit, amounts: this.#amounts };
  }

  /** `change` is an integer. A negative one must not exceed what was added. */
  add(key: Key, change: number): void {
    const amount = this.of(key) + change;
    this.#total += change;
    if (amount > 0) this.#amounts.set(key, amount);
    else this.#amounts.delete(key);
    this.#note(key, amount);
  }

  /** Halves all amounts. Called at intervals, it makes them a measure of recent use. */
  halve(): void {
    for (const [key, amount] of this.#amounts) this.add(key, -Math.ceil(amount / 2));
  }

  /** One of the largest holders. It visits all holders only when the last one found has shrunk. */
  largest(): Key | undefined {
    if (this.#leader !== undefined && this.of(this.#leader) < NEARLY * this.#peak) {
      this.#leader = undefined;
      this.#peak = 0;
      for (const [key, amount] of this.#amounts) this.#note(key, amount);
    }
    return this.#leader;
  }

  /**
   * Whether the holder has nearly as much as the largest. If only the very largest were refused,
   * two holders could overtake each other without end.
   */
  isAmongLargest(key: Key): boolean {
    return this.largest() !== undefined && this.of(key) >= NEARLY * this.#peak;
  }

  #note(key: Key, amount: number): void {
    if (amount <= this.#peak) return;
    this.#peak = amount;
    this.#leader = key;
  }
}
