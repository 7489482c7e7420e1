import type { ServerCall } from "../../../wire/grpc/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";

/** Jobs that may wait. Above this bound, the newest job of the longest list is refused. */
export const JOBS_MAX = 16_384;

/** The call for which a job is done. */
export type Requester = Pick<ServerCall, "caller" | "isOpen">;

interface Job {
  readonly run: () => Promise<void>;
  readonly refuse: () => void;
}

/** The jobs from one host for one user, oldest first. */
interface JobList {
  readonly jobs: Job[];
  isOldestNext: boolean;
}

export interface FairQueueOptions {
  readonly spawn: (work: Promise<unknown>) => void;
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
}

/**
 * Runs costly jobs, a few at a time, but never two for the same user. Users are served round-robin,
 * and so are the hosts of each user. So a flood takes one of the places, and delays a job for
 * another user, or from another host, by two jobs at most.
 */
export class FairQueue {
  readonly #options: FairQueueOptions;
  /** Jobs by user and host. The first of each map is next; no map and no list is empty. */
  readonly #waiting = new Map<string, Map<string, JobList>>();
  #count = 0;
  /** The users for whom a job runs. */
  readonly #running = new Set<string>();
  readonly #width: () => number;

  /** `width` says how many jobs may run at once. That may change, and is at least 1. */
  constructor(options: FairQueueOptions, width = (): number => 1) {
    this.#options = options;
    this.#width = width;
  }

  /**
   * Resolves to the result of `work`; to a failure if the queue is full, or the call ends before
   * `work` runs. `user` must exist, but the caller need not have proved to be that user.
   */
  run<T>(call: Requester, work: () => Promise<T>, user = ""): Promise<T | Failure> {
    const { promise, resolve } = Promise.withResolvers<T | Failure>();
    const host = hostOf(call.caller.address);
    const hosts = this.#waiting.get(user) ?? new Map<string, JobList>();
    const list: JobList = hosts.get(host) ?? { jobs: [], isOldestNext: true };
    list.jobs.push({
      run: async () => resolve(call.isOpen ? await work() : fail("contextCanceled")),
      refuse: () => resolve(fail("tooManyRequests")),
    });
    this.#waiting.set(user, hosts.set(host, list));
    if (++this.#count > JOBS_MAX) this.#shed();
    this.#startJobs();
    return promise;
  }

  #shed(): void {
    let longest = { user: "", host: "", length: 0 };
    for (const [user, hosts] of this.#waiting) {
      for (const [host, { jobs }] of hosts) {
        if (jobs.length >= longest.length) longest = { user, host, length: jobs.length };
      }
    }
    const hosts = this.#waiting.get(longest.user)!;
    hosts.get(longest.host)!.jobs.pop()!.refuse();
    this.#count--;
    if (longest.length === 1) hosts.delete(longest.host);
    if (hosts.size === 0) this.#waiting.delete(longest.user);
  }

  #startJobs(): void {
    for (const [user, hosts] of this.#waiting) {
      if (this.#running.has(user)) continue;
      if (this.#running.size >= this.#width()) return;
      const [host, list] = hosts.entries().next().value!;
      // The oldest and the newest job alternate: behind a proxy, an honest client may share its
      // list with a flood of requests.
      const job = (list.isOldestNext ? list.jobs.shift() : list.jobs.pop())!;
      list.isOldestNext = !list.isOldestNext;
      this.#count--;
      hosts.delete(host);
      if (list.jobs.length > 0) hosts.set(host, list);
      this.#waiting.delete(user);
      if (hosts.size > 0) this.#waiting.set(user, hosts);
      this.#options.spawn(this.#runJob(user, job));
    }
  }

  async #runJob(user: string, job: Job): Promise<void> {
    this.#running.add(user);
    await job.run();
    await this.#options.nextTurn();
    this.#running.delete(user);
    this.#startJobs();
  }
}

/** The host in `1.2.3.4:5` or `[::1]:5`. An address without a port stays as it is. */
export function hostOf(address: string): string {
  const [, v6, v4] = /^(?:\[(.*)\]|([^:]*)):\d+$/.exec(address) ?? [];
  return v6 ?? v4 ?? address;
}
