import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { type CallContext, type Client, Deadline, kv, lease, StatusError } from "../core/index.ts";
import { keepAlive } from "./keep-alive.ts";
import { waitWhile } from "./waiting.ts";

const HEARTBEATS_PER_TTL = 6;
const RETRY_MS = 250;
/** Time for one write. A write that went to a failed leader would otherwise take many seconds. */
const WRITE_MS = 2_000;

/** One instance of a service. */
export interface EndpointRecord {
  readonly address: string;
  readonly metadata: unknown;
}

/** The JSON of etcd's Go resolver (`client/v3/naming/endpoints`). */
export function encodeEndpoint({ address, metadata }: EndpointRecord): Uint8Array {
  const record = { Op: 0, Addr: address, Metadata: metadata ?? null };
  return textToBytes(JSON.stringify(record));
}

/** Undefined for a value that is not the record of an instance. */
export function decodeEndpoint(
  value: Uint8Array,
  parse: (json: string) => unknown = JSON.parse,
): EndpointRecord | undefined {
  try {
    const { Addr, Metadata } = parse(bytesToText(value)) as Record<string, unknown>;
    if (typeof Addr !== "string") return undefined;
    return { address: Addr, metadata: Metadata ?? undefined };
  } catch {
    return undefined;
  }
}

export interface RegistrationOptions {
  readonly ttlSeconds: number;
  /** The keys to keep, at least one. */
  readonly pairs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  /** Asked at each heartbeat. While it says no, the keys are withdrawn. */
  isWell?(): Promise<boolean>;
  /** Called when the keys are stored, and whenever `isWell` has said no. */
  onState(): void;
  /** Called with each failure. Another attempt follows. */
  onError(error: StatusError): void;
}

/**
 * Keeps keys on a lease, and writes them again after the lease was lost or the keys deleted.
 *
 * A full database renews leases, but refuses grants and puts. So unlike a `Session`, a registration
 * keeps its lease until the cluster says that the lease is gone, and writes only missing keys.
 */
export class Registration {
  readonly #client: Client;
  readonly #options: RegistrationOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #leaseId: bigint | undefined;
  /** The lease is sure to live until then. */
  #expiry = Deadline.in(0);
  /** Ends the renewals. Undefined while there are none. */
  #renewing: AbortController | undefined;
  /** Whether the keys were on the lease at the last look. */
  #hasKeys = false;
  /** Aborted when the keys may be missing. */
  #stored = new AbortController();

  constructor(client: Client, options: RegistrationOptions) {
    this.#client = client;
    this.#options = options;
    this.#running = this.#run();
  }

  get isRegistered(): boolean {
    return this.#hasKeys && this.#renewing !== undefined && !this.#expiry.expired;
  }

  /** Withdraws the keys. If that fails, they go when the lease expires. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stored.abort();
    await this.#running;
    await this.#revoke({ deadline: Deadline.in(WRITE_MS) }).catch(() => {});
  }

  get #heartbeatMs(): number {
    return (this.#options.ttlSeconds * 1_000) / HEARTBEATS_PER_TTL;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const heartbeatMs = this.#heartbeatMs;
    while (!signal.aborted && !this.#client.isClosed) {
      try {
        const isWell = (await this.#options.isWell?.()) ?? true;
        const context = { signal, deadline: Deadline.in(WRITE_MS), requireLeader: true };
        await (isWell ? this.#store(context) : this.#withdraw(context));
        if (!signal.aborted) await sleep(heartbeatMs, isWell ? this.#stored.signal : signal);
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        if (error.is("leaseNotFound")) this.#renewing?.abort();
        else if (!signal.aborted) this.#options.onError(error);
        this.#stored.abort();
        await sleep(error.isOutage || error.is("leaseNotFound") ? RETRY_MS : heartbeatMs, signal);
      }
    }
    this.#stored.abort();
  }

  async #store(context: CallContext): Promise<void> {
    if (this.#renewing === undefined) await this.#obtainLease(context);
    if (!this.#stored.signal.aborted) return;
    const stored = (this.#stored = new AbortController());
    if (!(await this.#findKeys(context))) await this.#writeKeys(context);
    this.#options.onState();
    void this.#watchKeys(stored);
  }

  /** Aborts `stored` when the keys may be missing, which includes that the watch has failed. */
  async #watchKeys(stored: AbortController): Promise<void> {
    const { signal } = stored;
    const areThere = (): Promise<boolean> => {
      const context = { signal, deadline: Deadline.in(WRITE_MS), requireLeader: true };
      return this.#findKeys(context).catch(() => false);
    };
    try {
      await waitWhile(this.#client, this.#options.pairs[0]!.key, areThere, signal);
    } catch (error) {
      // A user who may write the key but not read it goes without this watch.
      if ((error as Error).message.endsWith(fail("permissionDenied").message)) return;
      await sleep(this.#heartbeatMs, signal);
    }
    stored.abort();
  }

  /** Takes up the old lease if it has outlived an outage, and a new one otherwise. */
  async #obtainLease(context: CallContext): Promise<void> {
    this.#stored.abort();
    const [ID, sentAt] = [this.#leaseId, performance.now()];
    let held: { readonly ID: bigint; readonly TTL: number } | undefined;
    if (ID !== undefined) held = await this.#client.call(lease.timeToLive, { ID }, context);
    // Members round down: a lease in its last second has a TTL of 0, and a lost one -1.
    if (held === undefined || held.TTL < 0) {
      this.#hasKeys = false;
      held = await this.#client.call(lease.grant, { TTL: this.#options.ttlSeconds }, context);
    }
    this.#leaseId = held.ID;
    this.#expiry = Deadline.in(held.TTL * 1_000 - (performance.now() - sentAt));
    void this.#renew(held.ID);
  }

  async #renew(id: bigint): Promise<void> {
    const { signal } = (this.#renewing = new AbortController());
    // A lease that may have expired still gets an attempt, because only the cluster knows.
    const expiry = Deadline.in(Math.max(this.#expiry.remainingMs!, WRITE_MS));
    const options = { signal, expiry, renewalsPerTtl: HEARTBEATS_PER_TTL };
    for await (const answer of keepAlive(this.#client, id, options)) this.#expiry = answer.expiry;
    this.#renewing = undefined;
  }

  /** Whether all keys are still on the lease. Keys that the user may not read count as stored. */
  async #findKeys(context: CallContext): Promise<boolean> {
    for (const { key } of this.#options.pairs) {
      if (!this.#hasKeys) break;
      try {
        const { kvs } = await this.#client.call(kv.range, { key }, context);
        if (kvs[0]?.lease !== this.#leaseId) this.#hasKeys = false;
      } catch (error) {
        if (!(error instanceof StatusError) || !error.is("permissionDenied")) throw error;
      }
    }
    return this.#hasKeys;
  }

  async #writeKeys(context: CallContext): Promise<void> {
    const success = this.#options.pairs.map((pair) => ({
      requestPut: { ...pair, lease: this.#leaseId },
    }));
    await this.#client.call(kv.txn, { success }, context);
    this.#hasKeys = true;
  }

  async #withdraw(context: CallContext): Promise<void> {
    await this.#revoke(context);
    this.#options.onState();
  }

  async #revoke(context: CallContext): Promise<void> {
    this.#renewing?.abort();
    if (this.#leaseId === undefined) return;
    try {
      await this.#client.call(lease.revoke, { ID: this.#leaseId }, context);
    } catch (error) {
      if (!(error instanceof StatusError) || !error.is("leaseNotFound")) throw error;
    }
    this.#leaseId = undefined;
  }
}
