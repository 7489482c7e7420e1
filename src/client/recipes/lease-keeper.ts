import { sleep } from "../../common/timers/index.ts";
import { type CallContext, type Client, Deadline, StatusError } from "../core/index.ts";
import { ResumableLease, type ResumableLeaseOptions } from "./resumable-lease.ts";

/** The timeout of one call. Without it, a write to a failed leader would take many seconds. */
export const CALL_MS = 2_000;

/**
 * The wait before the next round. `close` ends every pause early, and `wake` only one that has
 * `endsOnWake`.
 */
export type Pause = { readonly ms: number; readonly endsOnWake?: boolean };

/** The pause after a failure that may be over in a moment. */
export const RETRY: Pause = { ms: 250 };

/**
 * The loop that keeps keys on a lease: it runs a round, pauses, and repeats until it or the client
 * is closed. A subclass knows the layout of the keys, and calls `start` when it is constructed.
 */
export abstract class LeaseKeeper {
  protected readonly client: Client;
  protected readonly lease: ResumableLease;
  protected readonly closing = new AbortController();
  #woken = new AbortController();
  #running: Promise<void> | undefined;

  constructor(client: Client, options: ResumableLeaseOptions) {
    this.client = client;
    this.lease = new ResumableLease(client, options);
  }

  /** Ends the renewals. With `withdraw` it tries once to revoke the lease, which otherwise expires. */
  async close({ withdraw } = { withdraw: true }): Promise<void> {
    this.closing.abort();
    this.wake();
    await this.#running;
    if (withdraw) await this.lease.revoke({ deadline: Deadline.in(CALL_MS) }).catch(() => {});
  }

  /**
   * Writes whatever the cluster lacks of the wanted keys, and resolves with the pause before the
   * next round. Rejects with `StatusError`.
   */
  protected abstract round(): Promise<Pause>;
  /**
   * Handles the error of a round, and returns the pause before the next one. It is not called after
   * `close`, or for a lost lease, which the next round replaces.
   */
  protected abstract failed(error: StatusError): Pause;
  /** Called once, after the last round. */
  protected abstract stopped(): void;

  protected start(): void {
    this.#running = this.#run();
  }

  /** Ends the pause after the current round, if that pause has `endsOnWake`. */
  protected wake(): void {
    this.#woken.abort();
  }

  protected context(signal: AbortSignal = this.closing.signal): CallContext {
    return { signal, deadline: Deadline.in(CALL_MS), requireLeader: true };
  }

  async #run(): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted && !this.client.isClosed) {
      this.#woken = new AbortController();
      const { ms, endsOnWake } = await this.round().catch((error: unknown) => {
        if (!(error instanceof StatusError)) throw error;
        if (error.is("leaseNotFound")) this.lease.release();
        else if (!signal.aborted) return this.failed(error);
        return RETRY;
      });
      await sleep(ms, endsOnWake ? this.#woken.signal : signal);
    }
    this.closing.abort();
    this.lease.release();
    this.stopped();
  }
}
