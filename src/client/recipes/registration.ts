import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { type CallContext, type Client, kv, StatusError } from "../core/index.ts";
import { LeaseKeeper, type Pause, RETRY } from "./lease-keeper.ts";
import { waitWhile } from "./waiting.ts";

const HEARTBEATS_PER_TTL = 6;
/** The time that `isHealthy` has to object before deleted keys are written again. */
const CHECK_WAIT_MS = 250;

/** One instance of a service. */
export interface EndpointRecord {
  readonly address: string;
  readonly metadata: unknown;
}

/** Encodes an instance as the JSON of etcd's Go resolver (`client/v3/naming/endpoints`). */
export function encodeEndpoint({ address, metadata }: EndpointRecord): Uint8Array {
  const record = { Op: 0, Addr: address, Metadata: metadata ?? null };
  return textToBytes(JSON.stringify(record));
}

/** Decodes the stored JSON of an instance. Returns undefined for any other value. */
export function decodeEndpoint(
  value: Uint8Array,
  parse: (json: string) => unknown = JSON.parse,
): EndpointRecord | undefined {
  try {
    const { Addr, Metadata, Meta } = parse(bytesToText(value)) as Record<string, unknown>;
    if (typeof Addr !== "string") return undefined;
    // Records of `client/directory` keep their metadata in `Meta`, which Go does not read.
    return { address: Addr, metadata: Metadata ?? Meta ?? undefined };
  } catch {
    return undefined;
  }
}

export interface RegistrationOptions {
  readonly ttlSeconds: number;
  /** The keys to keep, at least one. */
  readonly pairs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  /** Called at each heartbeat. While it resolves to false, the keys are withdrawn. */
  isHealthy?(): Promise<boolean>;
  /** Called when the keys are stored or found, and whenever `isHealthy` has resolved to false. */
  onState(): void;
  /** Called with each failure. Another attempt follows. */
  onError(error: StatusError): void;
}

/**
 * Keeps keys on a lease, and writes them again after the lease was lost or the keys deleted.
 *
 * A full database refuses puts, so the keys are written only if one of them is missing. A key that
 * a later owner has moved to its own lease stays there, so two owners never keep overwriting it.
 */
export class Registration extends LeaseKeeper {
  readonly #options: RegistrationOptions;
  /** Whether the keys were written with this lease, and were there at the last check. */
  #hasKeys = false;
  /** Aborted when the keys may be missing. */
  #stored = new AbortController();

  constructor(client: Client, options: RegistrationOptions) {
    super(client, { ttlSeconds: options.ttlSeconds, renewalsPerTtl: HEARTBEATS_PER_TTL });
    this.#options = options;
    this.start();
  }

  get isRegistered(): boolean {
    return this.#hasKeys && this.lease.isAlive;
  }

  get #heartbeatMs(): number {
    return (this.#options.ttlSeconds * 1_000) / HEARTBEATS_PER_TTL;
  }

  protected async round(): Promise<Pause> {
    try {
      const isHealthy = (await this.#options.isHealthy?.()) ?? true;
      await (isHealthy ? this.#store(this.context()) : this.#withdraw(this.context()));
      return { ms: this.#heartbeatMs, endsOnWake: isHealthy };
    } catch (error) {
      this.#stored.abort();
      throw error;
    }
  }

  protected failed(error: StatusError): Pause {
    this.#options.onError(error);
    return error.isOutage ? RETRY : { ms: this.#heartbeatMs };
  }

  protected stopped(): void {
    this.#stored.abort();
  }

  async #store(context: CallContext): Promise<void> {
    if (!this.lease.isRenewed) {
      this.#stored.abort();
      await this.lease.obtain(context, () => (this.#hasKeys = false));
    }
    if (!this.#stored.signal.aborted) return;
    const stored = (this.#stored = new AbortController());
    if (!(await this.#findKeys(context))) await this.#writeKeys(context);
    this.#options.onState();
    void this.#watchKeys(stored);
  }

  /** Restores deleted keys. If that or the watch fails, it aborts `stored` for the next round. */
  async #watchKeys(stored: AbortController): Promise<void> {
    const { signal } = stored;
    const areThere = (): Promise<boolean> =>
      this.#findKeys(this.context(signal)).catch(() => false);
    try {
      do await waitWhile(this.client, this.#options.pairs[0]!.key, areThere, signal);
      while (await this.#restoreKeys(signal).catch(() => false));
    } catch (error) {
      // A user who may write the key but not read it cannot watch it, so a deletion goes unnoticed.
      if ((error as Error).message.endsWith(fail("permissionDenied").message)) return;
      await sleep(this.#heartbeatMs, signal);
    }
    if (!signal.aborted) this.wake();
    stored.abort();
  }

  /**
   * Writes missing keys after a new check of health. If that check is slow, the last one counts.
   * Resolves to false if the lease was given up.
   */
  async #restoreKeys(signal: AbortSignal): Promise<boolean> {
    if (this.#options.isHealthy !== undefined) {
      this.wake();
      await sleep(CHECK_WAIT_MS, signal);
    }
    const context = this.context(signal);
    const areThere = await this.#findKeys(context);
    if (!this.lease.isRenewed) return false;
    if (!areThere) await this.#writeKeys(context);
    this.#options.onState();
    return true;
  }

  /** Whether all keys are still on some lease. Keys that the user may not read count as stored. */
  async #findKeys(context: CallContext): Promise<boolean> {
    for (const { key } of this.#options.pairs) {
      if (!this.#hasKeys) break;
      try {
        const { kvs } = await this.client.call(kv.range, { key }, context);
        if (!kvs[0]?.lease) this.#hasKeys = false;
      } catch (error) {
        if (!(error instanceof StatusError) || !error.is("permissionDenied")) throw error;
      }
    }
    return this.#hasKeys;
  }

  async #writeKeys(context: CallContext): Promise<void> {
    const success = this.#options.pairs.map((pair) => ({
      requestPut: { ...pair, lease: this.lease.id },
    }));
    await this.client.call(kv.txn, { success }, context);
    this.#hasKeys = true;
  }

  async #withdraw(context: CallContext): Promise<void> {
    await this.lease.revoke(context);
    this.#options.onState();
  }
}
