import { assert } from "../../../common/base/index.ts";
import type { TimePort } from "../ports.ts";

/** Work that takes several turns of the event loop. */
export interface Job {
  /** Resolves in a later turn, in which the work may continue. */
  next(): Promise<void>;
  /** The work is done or was cancelled. */
  end(): void;
}

/** Work that has taken more turns than this is long. */
const SHORT_TURNS_MAX = 8;
/** How many long jobs progress at a time. Each of them may hold much memory until it is done. */
const LONG_AT_ONCE = 4;

/**
 * Shares the turns of the event loop among the jobs of all requests. In each turn one job
 * continues, alternately a short and a long one. Of the long jobs only the oldest few progress:
 * with more at a time, none would end sooner, and all would hold their memory.
 */
export class SharedScheduler {
  readonly #time: TimePort;
  readonly #short: SharedJob[] = [];
  /** Running and waiting jobs, in the order in which they became long. */
  readonly #long: SharedJob[] = [];
  #isScheduled = false;
  #shortIsNext = true;

  constructor(time: TimePort) {
    this.#time = time;
  }

  begin(): Job {
    return new SharedJob(this);
  }

  // ---- for the jobs

  waits(job: SharedJob): void {
    job.turns++;
    if (job.turns <= SHORT_TURNS_MAX) this.#short.push(job);
    else if (job.turns === SHORT_TURNS_MAX + 1) this.#long.push(job);
    this.#schedule();
  }

  ends(job: SharedJob): void {
    assert(!job.isWaiting, "work that waits for its turn is not over");
    if (job.turns <= SHORT_TURNS_MAX) return;
    this.#long.splice(this.#long.indexOf(job), 1);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#choose() === undefined) return;
    this.#isScheduled = true;
    void this.#time.nextTurn().then(() => {
      this.#isScheduled = false;
      this.#take()?.resume();
      this.#schedule();
    });
  }

  #choose(): SharedJob | undefined {
    const long = this.#long.slice(0, LONG_AT_ONCE).find((job) => job.isWaiting);
    return this.#shortIsNext ? (this.#short[0] ?? long) : (long ?? this.#short[0]);
  }

  #take(): SharedJob | undefined {
    const job = this.#choose();
    if (job === undefined) return undefined;
    if (job === this.#short[0]) {
      this.#short.shift();
      this.#shortIsNext = false;
    } else {
      this.#shortIsNext = true;
      this.#rotate(job);
    }
    return job;
  }

  /**
   * Moves a job to the last of the first `LONG_AT_ONCE` places, so that the long jobs in these
   * places take turns. Jobs in later places go on waiting.
   */
  #rotate(job: SharedJob): void {
    this.#long.splice(this.#long.indexOf(job), 1);
    this.#long.splice(LONG_AT_ONCE - 1, 0, job);
  }
}

class SharedJob implements Job {
  readonly #scheduler: SharedScheduler;
  #resume: (() => void) | undefined;
  turns = 0;

  constructor(scheduler: SharedScheduler) {
    this.#scheduler = scheduler;
  }

  get isWaiting(): boolean {
    return this.#resume !== undefined;
  }

  next(): Promise<void> {
    return new Promise((resume) => {
      this.#resume = resume;
      this.#scheduler.waits(this);
    });
  }

  resume(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
  }

  end(): void {
    this.#scheduler.ends(this);
  }
}

/**
 * Lets every job continue in the next turn. For work that must not wait for the jobs of requests.
 */
export class DedicatedScheduler {
  readonly #job: Job;

  constructor(time: TimePort) {
    this.#job = { next: () => time.nextTurn(), end: () => {} };
  }

  begin(): Job {
    return this.#job;
  }
}
