import { type CallContext, type Client, Deadline, lease, StatusError } from "../core/index.ts";
import { keepAlive, type KeepAliveOptions } from "./keep-alive.ts";

/**
 * The least time for the first renewal, even if the lease may have expired by this process's clock.
 * Only the cluster knows whether it has.
 */
const LAST_CHANCE_MS = 2_000;

export interface ResumableLeaseOptions
  extends Pick<KeepAliveOptions, "renewalsPerTtl" | "onStream"> {
  readonly ttlSeconds: number;
  /** Called when the renewals have ended by themselves. The holder should call `obtain` again. */
  readonly onEnd?: () => void;
}

/**
 * A lease whose renewals resume after an outage. Unlike a `Session`, this lease is given up only
 * when the cluster says that it is gone. There are two reasons: a new leader gives every lease its
 * whole TTL again, and a full database renews leases but grants no new ones.
 */
export class ResumableLease {
  /** The id of the lease; undefined while there is none. */
  id: bigint | undefined;
  readonly #client: Client;
  readonly #options: ResumableLeaseOptions;
  /** The lease is sure to live until then. */
  #expiry = Deadline.in(0);
  /** Ends the renewals. Undefined while there are none. */
  #renewing: AbortController | undefined;

  constructor(client: Client, options: ResumableLeaseOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Whether renewals are under way. If not, `obtain` starts them. */
  get isRenewed(): boolean {
    return this.#renewing !== undefined;
  }

  /** True only while renewals are under way, and the lease is sure not to have expired. */
  get isAlive(): boolean {
    return this.isRenewed && !this.#expiry.expired;
  }

  /**
   * Resumes renewing the old lease if it still exists. Otherwise calls `onNone`, and asks for a new
   * lease. Rejects with `StatusError`.
   */
  async obtain(context: CallContext, onNone: () => void): Promise<void> {
    const [ID, sentAt] = [this.id, performance.now()];
    let held: { readonly ID: bigint; readonly TTL: number } | undefined;
    if (ID !== undefined) held = await this.#client.call(lease.timeToLive, { ID }, context);
    // Members round down: a lease in its last second has a TTL of 0, and a lost one -1.
    if (held === undefined || held.TTL < 0) {
      this.id = undefined;
      onNone();
      held = await this.#client.call(lease.grant, { TTL: this.#options.ttlSeconds }, context);
    }
    this.id = held.ID;
    this.#expiry = Deadline.in(held.TTL * 1_000 - (performance.now() - sentAt));
    void this.#renew(held.ID);
  }

  /** Ends the renewals. The lease expires, unless `obtain` resumes them. */
  release(): void {
    this.#renewing?.abort();
    this.#renewing = undefined;
  }

  /** Deletes the lease with its keys. Rejects with `StatusError`. */
  async revoke(context: CallContext): Promise<void> {
    this.release();
    if (this.id === undefined) return;
    try {
      await this.#client.call(lease.revoke, { ID: this.id }, context);
    } catch (error) {
      if (!(error instanceof StatusError) || !error.is("leaseNotFound")) throw error;
    }
    this.id = undefined;
  }

  async #renew(id: bigint): Promise<void> {
    const { signal } = (this.#renewing = new AbortController());
    const expiry = Deadline.in(Math.max(this.#expiry.remainingMs!, LAST_CHANCE_MS));
    const options = { ...this.#options, signal, expiry };
    for await (const answer of keepAlive(this.#client, id, options)) this.#expiry = answer.expiry;
    if (signal.aborted) return;
    this.#renewing = undefined;
    this.#options.onEnd?.();
  }
}
