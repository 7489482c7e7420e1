/** The slots of the wheel, and the time of each. One round takes about 16 s. */
const SLOTS = 1024;
const SLOT_MS = 16;

/** An item with a deadline. It can be removed from the wheel before it expires. */
export abstract class Expiring {
  /** The deadline in the clock of the wheel's owner; undefined if there is none. */
  deadlineMs: number | undefined = undefined;
  /** The neighbours in a slot of the wheel. An item that is in no slot points to itself. */
  next: Expiring = this;
  previous: Expiring = this;

  abstract expired(): void;
}

class Slot extends Expiring {
  override expired(): void {}
}

/**
 * A hashed timer wheel. Adding and removing take the same few steps however many calls there are,
 * and a call that has ended is not kept until its deadline.
 */
export class Deadlines {
  readonly #slots: readonly Slot[] = Array.from({ length: SLOTS }, () => new Slot());
  #size = 0;
  /** All slots up to this one were checked. */
  #seen: number;

  constructor(nowMs: number) {
    this.#seen = Math.floor(nowMs / SLOT_MS);
  }

  get size(): number {
    return this.#size;
  }

  /** Adds an item, whose `deadlineMs` must be set. */
  add(item: Expiring): void {
    // One slot later than the deadline, so that all items in a slot of this round have expired when
    // the slot is checked.
    const tick = Math.max(Math.floor(item.deadlineMs! / SLOT_MS), this.#seen) + 1;
    const slot = this.#slots[tick % SLOTS]!;
    item.previous = slot.previous;
    item.next = slot;
    slot.previous.next = item;
    slot.previous = item;
    this.#size++;
  }

  /** Removes an item, if it is in the wheel. */
  remove(item: Expiring): void {
    if (item.next === item) return;
    item.previous.next = item.next;
    item.next.previous = item.previous;
    item.next = item;
    item.previous = item;
    this.#size--;
  }

  /** Expires the items whose deadline has passed. Call this every few tens of milliseconds. */
  expire(nowMs: number): void {
    const tick = Math.floor(nowMs / SLOT_MS);
    const from = Math.max(this.#seen + 1, tick - SLOTS + 1);
    for (let i = from; i <= tick && this.#size > 0; i++) this.#expireSlot(i % SLOTS, nowMs);
    this.#seen = Math.max(this.#seen, tick);
  }

  #expireSlot(index: number, nowMs: number): void {
    const slot = this.#slots[index]!;
    const due: Expiring[] = [];
    for (let item = slot.next; item !== slot; item = item.next) {
      if (item.deadlineMs! <= nowMs) due.push(item);
    }
    for (const item of due) {
      this.remove(item);
      item.expired();
    }
  }
}
