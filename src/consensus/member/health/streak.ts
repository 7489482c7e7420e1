/** Counts for how many ticks in a row a value has been the same. Undefined does not count. */
export class Streak {
  #value: unknown;
  ticks = 0;

  ticked(value: unknown): void {
    if (value === undefined) this.ticks = 0;
    else this.ticks = value === this.#value ? this.ticks + 1 : 1;
    this.#value = value;
  }
}
