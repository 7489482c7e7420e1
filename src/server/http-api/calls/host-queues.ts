/** Runs the work of each host in order, so that a host gains no memory by asking many times. */
export class HostQueues {
  /** Settles when the last work of the host has ended. */
  readonly #ends = new Map<string, Promise<unknown>>();

  async run<T>(host: string, work: () => Promise<T>): Promise<T> {
    const result = (this.#ends.get(host) ?? Promise.resolve()).then(work);
    const end = result.catch(() => {});
    this.#ends.set(host, end);
    await end;
    if (this.#ends.get(host) === end) this.#ends.delete(host);
    return result;
  }
}
