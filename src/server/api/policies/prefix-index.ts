import { compareBytes } from "../../../common/base/index.ts";
import { isOpenEnd } from "../../../wire/proto/index.ts";

const NONE: readonly never[] = [];

/** Finds the items whose prefixes match a key or a range, by binary search. */
export class PrefixIndex<T extends { readonly prefix: Uint8Array }> {
  readonly #sorted: readonly T[];
  /** For each item: the earlier items whose prefixes begin its own, and then the item. */
  readonly #chains: (readonly T[])[] = [];
  /** The last result of `#countUpTo`. A put is looked up twice, and often follows a similar one. */
  #lastCount = 0;

  constructor(items: readonly T[]) {
    this.#sorted = items.toSorted((a, b) => compareBytes(a.prefix, b.prefix));
    for (const item of this.#sorted) {
      this.#chains.push([...matching(this.#chains.at(-1) ?? NONE, item.prefix), item]);
    }
  }

  /** The items whose prefixes begin the key, shortest first. */
  covering(key: Uint8Array): readonly T[] {
    // Everything between a key's prefix and the key has that prefix, too.
    const count = this.#countUpTo(key);
    return count === 0 ? NONE : matching(this.#chains[count - 1]!, key);
  }

  /** The items that cover at least one key of a request's range. */
  overlapping(key: Uint8Array, rangeEnd: Uint8Array): readonly T[] {
    if (rangeEnd.length === 0) return this.covering(key);
    const isOpen = isOpenEnd(rangeEnd);
    if (!isOpen && compareBytes(rangeEnd, key) <= 0) return NONE;
    const inside = this.#sorted
      .slice(this.#countUpTo(key), isOpen ? undefined : this.#countUpTo(rangeEnd))
      .filter(({ prefix }) => isOpen || compareBytes(prefix, rangeEnd) < 0);
    return [...this.covering(key), ...inside];
  }

  /** How many prefixes are not after the key. */
  #countUpTo(key: Uint8Array): number {
    const last = this.#lastCount;
    if (!this.#isAfter(last - 1, key) && this.#isAfter(last, key)) return last;
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#isAfter(middle, key)) high = middle;
      else low = middle + 1;
    }
    return (this.#lastCount = low);
  }

  /** Whether the prefix at this position is after the key. All past the last one are. */
  #isAfter(at: number, key: Uint8Array): boolean {
    if (at < 0) return false;
    return at >= this.#sorted.length || compareBytes(this.#sorted[at]!.prefix, key) > 0;
  }
}

/** The first items of a chain, as far as their prefixes begin the key. */
function matching<T extends { readonly prefix: Uint8Array }>(
  chain: readonly T[],
  key: Uint8Array,
): readonly T[] {
  let count = chain.length;
  while (count > 0 && !begins(chain[count - 1]!.prefix, key)) count--;
  if (count === chain.length) return chain;
  return count === 0 ? NONE : chain.slice(0, count);
}

function begins(prefix: Uint8Array, key: Uint8Array): boolean {
  if (prefix.length > key.length) return false;
  for (let at = prefix.length - 1; at >= 0; at--) if (prefix[at] !== key[at]) return false;
  return true;
}
