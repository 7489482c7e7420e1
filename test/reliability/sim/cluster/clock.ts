import { allSettled, EventQueue } from "../event-queue.ts";

/**
 * The clock of a simulated cluster. It moves on only when all work of the current moment is done.
 */
export class Clock {
  #now = 0;
  readonly #events = new EventQueue();

  /** Milliseconds since the simulation began. */
  get now(): number {
    return this.#now;
  }

  at(time: number, work: () => void): void {
    this.#events.add(Math.max(time, this.#now), work);
  }

  after(ms: number, work: () => void): void {
    this.at(this.#now + ms, work);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Runs events until `isOver`. Throws if there are no more events. */
  async runUntil(isOver: () => boolean): Promise<void> {
    for (;;) {
      await allSettled();
      if (isOver()) return;
      const event = this.#events.take();
      if (event === undefined) throw new Error("nothing happens any more");
      this.#now = event.at;
      event.work();
    }
  }
}
