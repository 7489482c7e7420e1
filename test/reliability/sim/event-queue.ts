import { Heap } from "../../../src/common/base/index.ts";

export interface Event {
  readonly at: number;
  /** Events of the same time happen in the order in which they were added. */
  readonly order: number;
  readonly work: () => void;
}

/** Future events, by simulated time. */
export class EventQueue {
  #asked = 0;
  readonly #events = new Heap<Event>((a, b) => a.at < b.at || (a.at === b.at && a.order < b.order));

  add(at: number, work: () => void): void {
    this.#events.push({ at, order: this.#asked++, work });
  }

  /** Takes the next event. Call when all promises have settled (see `allSettled`). */
  take(): Event | undefined {
    return this.#events.pop();
  }
}

/** Resolves when all promises have settled that can settle now. */
export function allSettled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
