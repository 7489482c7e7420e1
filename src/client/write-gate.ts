import { type CallContext, within } from "./context.ts";

/** The calls that can change keys, or their history. */
const WRITES = /\/(Put|DeleteRange|Txn|Compact|LeaseRevoke)$/;

/** Holds a client's writes back until its new watches know their first revision, and so see them. */
export class WriteGate {
  readonly #holds = new Set<Promise<unknown>>();

  /** Later writes wait until `work` has succeeded or failed. */
  holdFor(work: Promise<unknown>): void {
    const hold = work.catch(() => {}).then((): unknown => this.#holds.delete(hold));
    this.#holds.add(hold);
  }

  holds(path: string): boolean {
    return this.#holds.size > 0 && WRITES.test(path);
  }

  /** Waits for the present holds, not for later ones. Rejects with `StatusError` at the limits. */
  async pass(context: CallContext, lateError: () => Error): Promise<void> {
    await within(Promise.all(this.#holds), context, lateError);
  }
}
