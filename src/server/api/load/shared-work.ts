import type { UnaryCall } from "../unary-call.ts";

/** Replies to one of the calls that asked for the same work. */
type Reply = (call: UnaryCall) => void;

/**
 * Work over the whole store, such as a hash, one job at a time. Calls that ask for a job that has
 * not begun share its result: a thousand calls at once cost no more than two jobs.
 */
export class SharedWork {
  readonly #waiting = new Map<string, UnaryCall[]>();
  #latest: Promise<void> = Promise.resolve();

  /**
   * Queues `work` for a call. If a job with this `name` is already waiting, the call shares its
   * result instead. Resolves when all queued jobs have ended. A job is skipped if all its calls
   * have ended before it begins.
   */
  ask(name: string, call: UnaryCall, work: () => Promise<Reply>): Promise<void> {
    const waiting = this.#waiting.get(name);
    if (waiting === undefined) {
      this.#waiting.set(name, [call]);
      this.#latest = this.#latest.then(() => this.#begin(name, work));
    } else waiting.push(call);
    return this.#latest;
  }

  async #begin(name: string, work: () => Promise<Reply>): Promise<void> {
    const calls = this.#waiting.get(name)!.filter(({ isOpen }) => isOpen);
    this.#waiting.delete(name);
    if (calls.length === 0) return;
    const reply = await work();
    for (const call of calls) reply(call);
  }
}
