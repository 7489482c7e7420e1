import { LONG_READ_MS, MeasuredPace, type ReadPace } from "./read-pace.ts";

/**
 * The shares of the thread pool for all reads, and in addition for urgent ones. Name look-ups may
 * take half of the pool, and the rest stays free for the log and for commits.
 */
const POOL_SHARE = { all: 1 / 3, urgent: 1 / 24 };
/** Work that waits for a read is woken this often, so that it can end if its client has left. */
const WAKE_MS = 1000;

export interface ReadThreadsOptions {
  /** The size of the process's thread pool. */
  readonly poolThreads: number;
  /** `MeasuredPace` by default. Simulations decide at random. */
  readonly pace?: ReadPace;
}

interface Time {
  now(): number;
  sleep(ms: number): Promise<void>;
}

/** Makes a read. It must not reject. */
type Read = () => Promise<void>;

/** Runs the reads of a member's page files in a bounded number of threads, urgent ones first. */
export class ReadThreads {
  readonly time: Time;
  readonly #pace: ReadPace;
  readonly #runningMax: number;
  readonly #reserved: number;
  /** The queues, oldest first. The calls that wait bound them: see `cancel`. */
  readonly #urgent = new Set<Read>();
  readonly #usual = new Set<Read>();
  /** When each running read began, oldest first. */
  readonly #running = new Map<Read, number>();
  readonly #waiters = new Set<() => void>();
  #isWaking = false;
  #isStopped = false;

  constructor({ poolThreads, pace = new MeasuredPace() }: ReadThreadsOptions, time: Time) {
    this.time = time;
    this.#pace = pace;
    this.#runningMax = Math.max(1, Math.floor(poolThreads * POOL_SHARE.all));
    this.#reserved = Math.ceil(poolThreads * POOL_SHARE.urgent);
  }

  /** Whether a read may block the event loop now. None may while another one hangs. */
  get mayBlock(): boolean {
    const now = this.time.now();
    return this.#pace.mayBlock(now) && !this.#hasLongRead(now);
  }

  get isSlow(): boolean {
    const now = this.time.now();
    return this.#pace.isSlow(now) || this.#hasLongRead(now);
  }

  /** Reports a blocking read that has ended now. */
  blocked(begunAt: number, bytes: number): void {
    const now = this.time.now();
    this.#pace.blocked(now, now - begunAt, bytes);
  }

  #hasLongRead(now: number): boolean {
    return this.#running.size > 0 && now - this.#running.values().next().value! >= LONG_READ_MS;
  }

  /** Queues a read that has not ended. Adding it again can only make it urgent. */
  add(read: Read, { isUrgent }: { readonly isUrgent: boolean }): void {
    if (this.#running.has(read) || this.#urgent.has(read)) return;
    if (isUrgent) this.#usual.delete(read);
    (isUrgent ? this.#urgent : this.#usual).add(read);
    this.#startReads();
  }

  /** Drops a read that nobody needs any more, unless it has begun. */
  cancel(read: Read): void {
    this.#urgent.delete(read);
    this.#usual.delete(read);
  }

  /** Adds a function to `listeners`. Resolves when that is called, or within `WAKE_MS`. */
  wait(listeners: Set<() => void>): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        listeners.delete(wake);
        this.#waiters.delete(wake);
        if (!this.#isStopped) resolve();
      };
      listeners.add(wake);
      this.#waiters.add(wake);
      if (!this.#isWaking) void this.#wakeLater();
    });
  }

  /** Work that waits never continues after this call, because it would find its file closed. */
  stop(): void {
    this.#isStopped = true;
  }

  async #wakeLater(): Promise<void> {
    this.#isWaking = true;
    await this.time.sleep(WAKE_MS);
    this.#isWaking = false;
    for (const wake of this.#waiters) wake();
  }

  #startReads(): void {
    this.#startFrom(this.#urgent, this.#runningMax + this.#reserved);
    this.#startFrom(this.#usual, this.#runningMax);
  }

  #startFrom(queue: Set<Read>, runningMax: number): void {
    for (const read of queue) {
      if (this.#running.size >= runningMax) return;
      queue.delete(read);
      void this.#run(read);
    }
  }

  async #run(read: Read): Promise<void> {
    const begun = this.time.now();
    this.#running.set(read, begun);
    await read();
    this.#running.delete(read);
    const now = this.time.now();
    this.#pace.loaded(now, now - begun);
    this.#startReads();
  }
}
