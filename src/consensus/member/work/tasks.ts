import type { TimePort } from "../ports.ts";

export interface TasksOptions {
  readonly time: Pick<TimePort, "sleep">;
  /** A fatal error: the process must stop, and say why. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Background work of a member, until it stops. An error in it stops the member. The functions are
 * fields, so that they can be passed on without this object.
 */
export class Tasks {
  readonly #options: TasksOptions;
  /** Repeated work by its interval in milliseconds. Work with the same interval shares a timer. */
  readonly #repeated = new Map<number, (() => void)[]>();
  #isStopped = false;

  constructor(options: TasksOptions) {
    this.#options = options;
  }

  readonly isStopped = (): boolean => this.#isStopped;

  readonly stop = (): void => {
    this.#isStopped = true;
  };

  /** Stops the process because of an error after which this member cannot continue. */
  readonly stopProcess = (error: unknown): void => {
    this.#isStopped = true;
    this.#options.onFatal(error);
  };

  /** Runs work in the background. */
  readonly spawn = (work: Promise<unknown>): void => {
    work.catch(this.stopProcess);
  };

  /** Repeats work until the member stops. */
  readonly every = (ms: number, work: () => void): void => {
    const works = this.#repeated.get(ms);
    if (works !== undefined) {
      works.push(work);
      return;
    }
    this.#repeated.set(ms, [work]);
    this.spawn(this.#repeat(ms));
  };

  async #repeat(ms: number): Promise<void> {
    while (!this.#isStopped) {
      await this.#options.time.sleep(ms);
      for (const work of this.#repeated.get(ms)!) if (!this.#isStopped) work();
    }
  }
}
