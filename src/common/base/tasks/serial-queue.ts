const ignore = (): void => {};

/** Runs asynchronous tasks one at a time, in order. The caller bounds how many it adds. */
export class SerialQueue {
  #last: Promise<void> = Promise.resolve();

  /** Settles as the task does. A failure reaches only this caller, and later tasks still run. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task);
    this.#last = result.then(ignore, ignore);
    return result;
  }

  /**
   * Resolves when all tasks that were added so far have ended. Never rejects. It returns the same
   * promise until another task is added.
   */
  idle(): Promise<void> {
    return this.#last;
  }
}
