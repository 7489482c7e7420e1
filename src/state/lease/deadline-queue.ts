/** An item of a queue of deadlines. Only the queue may change its field. */
export interface Timed {
  /** The position in the queue; -1 outside of it. */
  place: number;
}

/** A binary heap of deadlines, the earliest first. Any item can be removed. */
export class DeadlineQueue<T extends Timed> {
  readonly #items: T[] = [];
  /** The deadline for each place. As a field of its item, it would take 24 bytes instead of 8. */
  readonly #deadlines: number[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** The item with the earliest deadline. */
  get next(): T | undefined {
    return this.#items[0];
  }

  /** The earliest deadline; infinite if the queue is empty. */
  get nextAt(): number {
    return this.#deadlines[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Adds an item, or moves it to a new deadline. */
  set(item: T, at: number): void {
    const place = item.place < 0 ? this.#items.length : item.place;
    const isLater = item.place >= 0 && at > this.#deadlines[place]!;
    if (isLater) this.#sink(item, at, place);
    else this.#rise(item, at, place);
  }

  delete(item: T): void {
    const { place } = item;
    if (place < 0) return;
    item.place = -1;
    const last = this.#items.pop()!;
    const at = this.#deadlines.pop()!;
    if (last === item) return;
    if (at < this.#deadlines[place]!) this.#rise(last, at, place);
    else this.#sink(last, at, place);
  }

  clear(): void {
    for (const item of this.#items) item.place = -1;
    this.#items.length = 0;
    this.#deadlines.length = 0;
  }

  #rise(item: T, at: number, from: number): void {
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >>> 1;
      if (this.#deadlines[parent]! <= at) break;
      this.#put(this.#items[parent]!, this.#deadlines[parent]!, place);
      place = parent;
    }
    this.#put(item, at, place);
  }

  #sink(item: T, at: number, from: number): void {
    const { length } = this.#items;
    let place = from;
    for (;;) {
      let child = 2 * place + 1;
      if (child >= length) break;
      if (child + 1 < length && this.#deadlines[child + 1]! < this.#deadlines[child]!) child++;
      if (this.#deadlines[child]! >= at) break;
      this.#put(this.#items[child]!, this.#deadlines[child]!, place);
      place = child;
    }
    this.#put(item, at, place);
  }

  #put(item: T, at: number, place: number): void {
    this.#items[place] = item;
    this.#deadlines[place] = at;
    item.place = place;
  }
}
