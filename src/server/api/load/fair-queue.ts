import { deferred } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";

/**
 * Jobs that may wait. Above this bound, the newest job of the host with the most jobs is refused.
 */
export const JOBS_MAX = 16_384;

/** The call for which a job is done. */
export type Requester = Pick<ServerCall, "caller" | "isOpen">;

interface Job {
  readonly run: () => Promise<void>;
  readonly refuse: () => void;
}

export interface FairQueueOptions {
  readonly spawn: (work: Promise<unknown>) => void;
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
}

/**
 * Runs costly jobs one at a time. The hosts of the clients are served round-robin, so that a flood
 * from one host delays a job of another host by two jobs at most.
 */
export class FairQueue {
  readonly #options: FairQueueOptions;
  /** Jobs by host. The first host is next; no list is empty. */
  readonly #waiting = new Map<string, Job[]>();
  #count = 0;
  #isRunning = false;

  constructor(options: FairQueueOptions) {
    this.#options = options;
  }

  /**
   * Resolves to the result of `work`; to a failure if the queue is full, or the call ends before
   * `work` runs.
   */
  run<T>(call: Requester, work: () => Promise<T>): Promise<T | Failure> {
    const { promise, resolve } = deferred<T | Failure>();
    const host = hostOf(call.caller.address);
    const jobs = this.#waiting.get(host) ?? [];
    jobs.push({
      run: async () => resolve(call.isOpen ? await work() : fail("contextCanceled")),
      refuse: () => resolve(fail("tooManyRequests")),
    });
    this.#waiting.set(host, jobs);
    if (++this.#count > JOBS_MAX) this.#shed();
    if (!this.#isRunning) this.#options.spawn(this.#runAll());
    return promise;
  }

  #shed(): void {
    const [host, jobs] = [...this.#waiting].reduce((a, b) => (a[1].length > b[1].length ? a : b));
    jobs.pop()!.refuse();
    this.#count--;
    if (jobs.length === 0) this.#waiting.delete(host);
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (const [host, jobs] of this.#waiting) {
      // A host's oldest and newest jobs alternate: behind a proxy, an honest client may share its
      // host with a flood of requests.
      const job = (jobs.length % 2 === 0 ? jobs.shift() : jobs.pop())!;
      this.#count--;
      this.#waiting.delete(host);
      if (jobs.length > 0) this.#waiting.set(host, jobs);
      await job.run();
      await this.#options.nextTurn();
    }
    this.#isRunning = false;
  }
}

/** The host in `1.2.3.4:5` or `[::1]:5`. An address without a port stays as it is. */
export function hostOf(address: string): string {
  const [, v6, v4] = /^(?:\[(.*)\]|([^:]*)):\d+$/.exec(address) ?? [];
  return v6 ?? v4 ?? address;
}
