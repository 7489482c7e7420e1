import { PageMiss, retry, type SliceResult, type Slices } from "../../../common/base/index.ts";
import type { PageFilePort, TimePort } from "../ports.ts";
import { type Job, DedicatedScheduler, SharedScheduler } from "./job-scheduler.ts";

interface SlicerPorts {
  readonly time: TimePort;
  readonly pageFile: Pick<PageFilePort, "load">;
}

/**
 * Runs sliced work: loads missing pages, and lets others run when the turn is spent. To save a
 * promise, callers run the first slice themselves, with `next()`: most work ends in it.
 */
export class Slicer {
  readonly #time: TimePort;
  readonly #pageFile: Pick<PageFilePort, "load">;
  readonly #scheduler: { begin(): Job };
  /** Jobs in the background last for many turns, so other jobs must not queue behind them. */
  readonly #background: SharedScheduler;

  private constructor({ time, pageFile }: SlicerPorts, scheduler: { begin(): Job }) {
    this.#time = time;
    this.#pageFile = pageFile;
    this.#scheduler = scheduler;
    this.#background = new SharedScheduler(time);
  }

  /** For work that must not wait for the work of requests. */
  static alone(ports: SlicerPorts): Slicer {
    return new Slicer(ports, new DedicatedScheduler(ports.time));
  }

  /**
   * For the work of requests. Its jobs take turns: one continues in each turn of the event loop.
   */
  static shared(ports: SlicerPorts): Slicer {
    return new Slicer(ports, new SharedScheduler(ports.time));
  }

  async run<T>(slices: Slices<T>): Promise<T> {
    return this.resume(slices, slices.next());
  }

  /** Continues work whose last slice returned `step`. `pausing` is called before each pause. */
  async resume<T>(slices: Slices<T>, step: SliceResult<T>, pausing?: () => void): Promise<T> {
    const job = this.#scheduler.begin();
    try {
      while (!step.done) {
        const miss = step.value;
        if (miss !== undefined || this.#time.turnIsSpent()) await this.#pause(job, miss, pausing);
        step = slices.next();
      }
      return step.value;
    } finally {
      job.end();
    }
  }

  /**
   * Runs long work that is in no hurry, with one slice in a turn. `run` fills each turn, and a
   * request that arrives meanwhile waits for the end of that turn.
   */
  async runInBackground<T>(slices: Slices<T>): Promise<T> {
    const job = this.#background.begin();
    try {
      for (let step = slices.next(); ; step = slices.next()) {
        if (step.done) return step.value;
        if (step.value !== undefined) await this.#pageFile.load(step.value.page);
        await job.next();
      }
    } finally {
      job.end();
    }
  }

  /**
   * Pauses between two slices of background work: loads the missing page, or waits for the next
   * turn even if this one is not spent. That keeps the turns short for the requests that are being
   * served.
   */
  async giveWay(miss: PageMiss | undefined, pausing?: () => void): Promise<void> {
    pausing?.();
    if (miss === undefined) await this.#time.nextTurn();
    else await this.#pageFile.load(miss.page);
  }

  /** Repeats an operation until it misses no page. */
  async retry<T>(operation: () => T): Promise<T> {
    return this.run(retry(operation));
  }

  async #pause(job: Job, miss: PageMiss | undefined, pausing?: () => void): Promise<void> {
    pausing?.();
    if (miss !== undefined) await this.#pageFile.load(miss.page);
    // The turn is checked after a load too, since the pages of many jobs may arrive in the same
    // turn.
    if (miss === undefined || this.#time.turnIsSpent()) await job.next();
  }
}
