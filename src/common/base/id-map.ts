/** The capacity of a new map. */
const PLACES_MIN = 8;

/**
 * A map for ids that ascend and are deleted soon. A `Map` with many short-lived entries leaves old
 * hash tables to the garbage collector; once such a table is old, its entries stay in memory until
 * the next full collection. This map leaves no garbage.
 */
export class IdMap<V> {
  /** Ascending. The slots from `#first` up to, not including, `#end` are in use. */
  #ids = new Float64Array(PLACES_MIN);
  /**
   * The value of each slot; undefined where an id was deleted. Unless the map is empty, the slot
   * `#first` has a value.
   */
  readonly #values: (V | undefined)[] = [];
  #first = 0;
  #end = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The value of the lowest id. */
  get first(): V | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#first];
  }

  get(id: number): V | undefined {
    const at = this.#find(id);
    return at < 0 ? undefined : this.#values[at];
  }

  /** The map must never have had the id. The cost grows with the number of its higher ids. */
  add(id: number, value: V): void {
    if (this.#end === this.#ids.length) this.#makeSpace();
    let at = this.#end++;
    for (; at > this.#first && this.#ids[at - 1]! > id; at--) {
      this.#ids[at] = this.#ids[at - 1]!;
      this.#values[at] = this.#values[at - 1];
    }
    this.#ids[at] = id;
    this.#values[at] = value;
    this.#size++;
  }

  /** Returns whether the id was there. */
  delete(id: number): boolean {
    const at = this.#find(id);
    if (at < 0 || this.#values[at] === undefined) return false;
    this.#values[at] = undefined;
    this.#size--;
    if (this.#size === 0) this.#first = this.#end = 0;
    else while (this.#values[this.#first] === undefined) this.#first++;
    return true;
  }

  /** A copied list of the values, by ascending id. */
  values(): V[] {
    const values = this.#values.slice(this.#first, this.#end);
    return values.filter((value) => value !== undefined);
  }

  clear(): void {
    this.#values.length = 0;
    this.#first = this.#end = this.#size = 0;
  }

  /** The slot of an id, or -1. Most ids that are looked up are the first or the last. */
  #find(id: number): number {
    let low = this.#first;
    let high = this.#end - 1;
    if (low > high) return -1;
    if (this.#ids[low] === id) return low;
    if (this.#ids[high] === id) return high;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const found = this.#ids[middle]!;
      if (found === id) return middle;
      if (found < id) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  /**
   * Removes the gaps that deletions left, and doubles the capacity if it is still over half full.
   */
  #makeSpace(): void {
    let end = 0;
    for (let at = this.#first; at < this.#end; at++) {
      const value = this.#values[at];
      if (value === undefined) continue;
      this.#ids[end] = this.#ids[at]!;
      this.#values[end++] = value;
    }
    this.#values.fill(undefined, end);
    this.#first = 0;
    this.#end = end;
    if (2 * end <= this.#ids.length) return;
    const ids = new Float64Array(2 * this.#ids.length);
    ids.set(this.#ids);
    this.#ids = ids;
  }
}
