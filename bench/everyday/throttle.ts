/** The model of a cheap disk. Its methods return the milliseconds that a request has to wait. */

/** What is left out has no limit. */
export interface Limits {
  readonly iops?: number;
  readonly flushMs?: number;
  /** The latency of a read, during which the disk serves other requests. */
  readonly readMs?: number;
}

/** As on a cloud volume, adjacent requests count as one operation up to this size. */
const OPERATION_BYTES = 256 * 1024;
/** An idle disk saves up the operations of this time. */
const SAVED_MS_MAX = 100;

export class Throttle {
  readonly #limits: () => Limits;
  /** When all operations so far are paid for. */
  #paidAt = Number.NEGATIVE_INFINITY;
  /** The latest adjacent requests since a flush. */
  #run = { start: 0, end: 0 };

  constructor(limits: () => Limits) {
    this.#limits = limits;
  }

  transfer({ offset, length }: { offset: number; length: number }, now: number): number {
    const start = offset === this.#run.end ? this.#run.start : offset;
    this.#run = { start, end: offset + length };
    const operationsUpTo = (end: number): number => Math.ceil((end - start) / OPERATION_BYTES);
    const operations = operationsUpTo(offset + length) - operationsUpTo(offset);
    const { iops = Number.POSITIVE_INFINITY } = this.#limits();
    this.#paidAt = Math.max(this.#paidAt, now - SAVED_MS_MAX) + (operations * 1000) / iops;
    return Math.max(0, this.#paidAt - now);
  }

  flush(): number {
    this.#run.start = this.#run.end;
    return this.#limits().flushMs ?? 0;
  }
}
