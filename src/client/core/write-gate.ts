import { type CallContext, within } from "./context.ts";

/** The calls that can change keys, or their history. */
const WRITES = /\/(Put|DeleteRange|Txn|Rollback|Compact|LeaseRevoke)$/;

/** Holds a client's writes back until its new watches know their first revision, and so see them. */
export class WriteGate {
  /**
   * Resolves when all holds so far have ended. So a write waits for one promise, however many
   * watches are new.
   */
  #opened: Promise<void> | undefined;

  /** Later writes wait until `work` has succeeded or failed. */
  holdFor(work: Promise<unknown>): void {
    const opened = Promise.allSettled([this.#opened, work]).then((): void => {
      if (this.#opened === opened) this.#opened = undefined;
    });
    this.#opened = opened;
  }

  holds(path: string): boolean {
    return this.#opened !== undefined && WRITES.test(path);
  }

  /**
   * Waits until the work of all earlier `holdFor` calls has ended; later calls do not prolong the
   * wait. Rejects with `StatusError` at the deadline or the signal of `context`.
   */
  async pass(context: CallContext, lateError: () => Error): Promise<void> {
    if (this.#opened !== undefined) await within(this.#opened, context, lateError);
  }
}
