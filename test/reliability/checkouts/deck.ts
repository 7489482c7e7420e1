import type { Prng } from "../../../src/common/base/index.ts";

/** Draws items in random order. No item comes again before all have come. */
export class Deck<T> {
  readonly #random: Prng;
  readonly #items: readonly T[];
  #left: T[] = [];

  constructor(random: Prng, items: readonly T[]) {
    this.#random = random;
    this.#items = items;
  }

  draw(): T {
    if (this.#left.length === 0) this.#left = [...this.#items];
    return this.#left.splice(this.#random.below(this.#left.length), 1)[0]!;
  }
}
