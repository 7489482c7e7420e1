import { LONG_READ_MS, MeasuredPace, type ReadPace } from "./read-pace.ts";
import { RunningClock, type Time } from "./running-clock.ts";

/**
 * The shares of the thread pool for all reads, and in addition for urgent ones. Name look-ups may
 * take half of the pool, and the rest stays free for the log and for commits.
 */
const POOL_SHARE = { all: 1 / 3, urgent: 1 / 24 };
/**
 * The share of the threads for all reads that `lend` gives away at most. The rest lets reads go on
 * while only writes hang, as on a frozen file system.
 */
const LENT_SHARE = 3 / 4;
/** Work that waits for a read is woken this often, so that it can end if its client has left. */
const WAKE_MS = 1000;

export interface ReadThreadsOptions {
  /** The size of the process's thread pool. */
  readonly poolThreads: number;
  /** `MeasuredPace` by default. Simulations decide at random. */
  readonly pace?: ReadPace;
}

interface Priority {
  readonly isUrgent: boolean;
  /** Whether the work still waits for an earlier read. Then this one ranks one queue lower. */
  readonly isAhead?: boolean;
}

/** Makes a read. It must not reject. */
type Read = () => Promise<void>;

/** Runs the reads of a member's page files in a bounded number of threads, urgent ones first. */
export class ReadThreads {
  readonly time: Time;
  readonly #clock: RunningClock;
  readonly #pace: ReadPace;
  readonly #runningMax: number;
  readonly #reserved: number;
  /** By rank, and each oldest first. The calls that wait bound them: see `cancel`. */
  readonly #queues: readonly Set<Read>[] = [new Set(), new Set(), new Set()];
  /** When each running read began, oldest first. */
  readonly #running = new Map<Read, number>();
  readonly #waiters = new Set<() => void>();
  #lent = 0;
  #isWaking = false;
  #isStopped = false;

  constructor({ poolThreads, pace }: ReadThreadsOptions, time: Time) {
    this.time = time;
    this.#clock = new RunningClock(time, LONG_READ_MS, () => this.#running.size > 0);
    this.#pace = pace ?? new MeasuredPace(time);
    this.#runningMax = Math.max(1, Math.floor(poolThreads * POOL_SHARE.all));
    this.#reserved = Math.ceil(poolThreads * POOL_SHARE.urgent);
  }

  /** Whether a read may block the event loop now. None may while another one hangs. */
  get mayBlock(): boolean {
    const now = this.#clock.now();
    return this.#pace.mayBlock(now) && !this.#hasLongRead(now);
  }

  get isSlow(): boolean {
    return this.#pace.isSlow() || this.#hasLongRead(this.#clock.now());
  }

  /** Reports a blocking read that has ended now. */
  blocked(begunAt: number, bytes: number): void {
    const tookMs = this.time.now() - begunAt;
    this.#pace.blocked(this.#clock.now(), tookMs, bytes);
  }

  #hasLongRead(now: number): boolean {
    return this.#running.size > 0 && now - this.#running.values().next().value! >= LONG_READ_MS;
  }

  /** Queues a read that has not ended. Adding it again can only raise its rank. */
  add(read: Read, { isUrgent, isAhead = false }: Priority): void {
    const rank = Number(!isUrgent) + Number(isAhead);
    if (this.#running.has(read)) return;
    if (this.#queues.some((queue, at) => at <= rank && queue.has(read))) return;
    this.cancel(read);
    this.#queues[rank]!.add(read);
    this.#startReads();
  }

  /** Drops a read that nobody needs any more, unless it has begun. */
  cancel(read: Read): void {
    for (const queue of this.#queues) queue.delete(read);
  }

  /**
   * Reserves an idle thread for other calls on a page file, such as a commit's writes, until
   * `takeBack`. Returns false if none can be spared.
   */
  lend(): boolean {
    const isIdle = this.#running.size + this.#lent < this.#runningMax;
    if (!isIdle || this.#lent + 1 > LENT_SHARE * this.#runningMax) return false;
    this.#lent++;
    return true;
  }

  takeBack(): void {
    this.#lent--;
    this.#startReads();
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
    this.#startFrom(this.#queues[0]!, this.#runningMax + this.#reserved);
    for (const queue of this.#queues) this.#startFrom(queue, this.#runningMax);
  }

  #startFrom(queue: Set<Read>, runningMax: number): void {
    for (const read of queue) {
      if (this.#running.size + this.#lent >= runningMax) return;
      queue.delete(read);
      void this.#run(read);
    }
  }

  async #run(read: Read): Promise<void> {
    const begun = this.#clock.now();
    this.#running.set(read, begun);
    await read();
    this.#running.delete(read);
    const now = this.#clock.now();
    this.#pace.loaded(now, now - begun);
    this.#startReads();
  }
}
