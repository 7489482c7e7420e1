import {
  assert,
  type PageMiss,
  retry,
  type SliceResult,
  type Slices,
} from "../../../common/base/index.ts";
import type { PageFilePort, PageLoader, TimePort } from "../ports.ts";
import { type Job, DedicatedScheduler, SharedScheduler } from "./job-scheduler.ts";

interface SlicerPorts {
  readonly time: TimePort;
  readonly pageFile: Pick<PageFilePort, "loader">;
}

/**
 * Runs sliced work: loads missing pages, and lets others run when the turn is spent. To save a
 * promise, callers run the first slice themselves, with `next()`: most work ends in it.
 */
export class Slicer {
  readonly #time: TimePort;
  readonly #pageFile: Pick<PageFilePort, "loader">;
  readonly #isUrgent: boolean;
  readonly #scheduler: { begin(): Job };
  /** Jobs in the background last for many turns, so other jobs must not queue behind them. */
  readonly #background: SharedScheduler;

  private constructor({ time, pageFile }: SlicerPorts, kind: "alone" | "prompt" | "shared") {
    this.#time = time;
    this.#pageFile = pageFile;
    this.#isUrgent = kind !== "shared";
    this.#scheduler = kind === "alone" ? new DedicatedScheduler(time) : new SharedScheduler(time);
    this.#background = new SharedScheduler(time);
  }

  /** For work that must not wait for the work of requests, or for their reads. */
  static alone(ports: SlicerPorts): Slicer {
    return new Slicer(ports, "alone");
  }

  /** For requests that must not wait for lists, or for their reads. Its jobs take turns. */
  static prompt(ports: SlicerPorts): Slicer {
    return new Slicer(ports, "prompt");
  }

  /**
   * For the work of requests. Its jobs take turns: one continues in each turn of the event loop.
   */
  static shared(ports: SlicerPorts): Slicer {
    return new Slicer(ports, "shared");
  }

  async run<T>(slices: Slices<T>): Promise<T> {
    return this.resume(slices, slices.next());
  }

  /** Continues work whose last slice returned `step`. `pausing` is called before each pause. */
  async resume<T>(slices: Slices<T>, step: SliceResult<T>, pausing?: () => void): Promise<T> {
    const job = this.#scheduler.begin();
    let loader: PageLoader | undefined;
    try {
      while (!step.done) {
        if (step.value !== undefined) {
          pausing?.();
          await (loader ??= this.loader()).load(step.value);
        }
        // The turn is checked after a load too, since the pages of many jobs may arrive in the same
        // turn.
        if (this.#time.turnIsSpent()) {
          pausing?.();
          await job.next();
        }
        step = slices.next();
      }
      return step.value;
    } finally {
      loader?.end();
      job.end();
    }
  }

  /**
   * Runs long work that is in no hurry, with one slice in a turn. `run` fills each turn, and a
   * request that arrives meanwhile waits for the end of that turn.
   */
  async runInBackground<T>(slices: Slices<T>): Promise<T> {
    const job = this.#background.begin();
    let loader: PageLoader | undefined;
    try {
      for (let step = slices.next(); ; step = slices.next()) {
        if (step.done) return step.value;
        if (step.value !== undefined) await (loader ??= this.loader()).load(step.value);
        await job.next();
      }
    } finally {
      loader?.end();
      job.end();
    }
  }

  /**
   * Pauses between two slices of background work that reads no page: waits for the next turn even
   * if this one is not spent. That keeps the turns short for the requests that are being served.
   */
  async giveWay(miss: PageMiss | undefined, pausing?: () => void): Promise<void> {
    assert(miss === undefined, "work that misses pages has a loader");
    pausing?.();
    await this.#time.nextTurn();
  }

  /** A loader for work whose slices the caller runs itself. */
  loader(): PageLoader {
    return this.#pageFile.loader({ isUrgent: this.#isUrgent });
  }

  /** Repeats an operation until it misses no page. */
  async retry<T>(operation: () => T): Promise<T> {
    return this.run(retry(operation));
  }
}
