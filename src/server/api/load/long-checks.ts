/** Requests and their bytes that may wait. More get "too many requests". */
const WAITING_MAX = 1000;
const BYTES_MAX = 128 * 1024 * 1024;

/**
 * Runs the checks of txns with thousands of operations one after the other, because a decoded txn
 * can take a hundred times the memory of its request.
 */
export class LongChecks {
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;
  #bytes = 0;

  /**
   * Queues `check`, which must not reject, and resolves when it has run. Returns undefined, without
   * queuing it, if the queue is at one of its bounds.
   */
  add(requestBytes: number, check: () => Promise<void>): Promise<void> | undefined {
    if (this.#waiting >= WAITING_MAX || this.#bytes >= BYTES_MAX) return undefined;
    this.#waiting++;
    this.#bytes += requestBytes;
    this.#last = this.#last.then(check).finally(() => {
      this.#waiting--;
      this.#bytes -= requestBytes;
    });
    return this.#last;
  }
}
