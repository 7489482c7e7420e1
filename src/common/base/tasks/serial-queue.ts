/** Runs asynchronous tasks one at a time, in order. The caller bounds how many it adds. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** Settles as the task does. A failure reaches only this caller, and later tasks still run. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task);
    this.#last = result.catch(() => {});
    return result;
  }

  /** Resolves when all tasks that were added so far have ended. Never rejects. */
  idle(): Promise<unknown> {
    return this.#last;
  }
}
