import { SerialQueue } from "../../../common/base/index.ts";

/**
 * Runs the work of each client host one task at a time, so that a host cannot use more memory by
 * sending many requests at once.
 */
export class HostQueues {
  /** A host has a queue only until its last work has ended. */
  readonly #queues = new Map<string, SerialQueue>();

  async run<T>(host: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(host) ?? new SerialQueue();
    this.#queues.set(host, queue);
    const result = queue.run(work);
    const end = queue.idle();
    await end;
    if (queue.idle() === end) this.#queues.delete(host);
    return result;
  }
}
