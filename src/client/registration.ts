import { bytesToText, textToBytes } from "../base/index.ts";
import { sleep } from "../timers/index.ts";
import type { Client } from "./client.ts";
import { StatusError } from "./connection.ts";
import type { CallContext } from "./context.ts";
import { Deadline } from "./deadline.ts";
import { kv } from "./kv.ts";
import { Session } from "./session.ts";
import { waitForDelete } from "./waiting.ts";

export const HEARTBEATS_PER_TTL = 6;
const RETRY_MS = 250;
/** Time for one write. A write that went to a failed leader would otherwise take many seconds. */
const WRITE_MS = 2_000;

/** One instance of a service. */
export interface EndpointRecord {
  readonly address: string;
  readonly metadata: unknown;
  /** The raft term in which the instance last wrote its record; 0 if it does not say. */
  readonly term: number;
}

/** The JSON of etcd's Go resolver (`client/v3/naming/endpoints`), which ignores `Term`. */
export function encodeEndpoint({ address, metadata, term }: EndpointRecord): Uint8Array {
  const record = { Op: 0, Addr: address, Metadata: metadata ?? null, Term: term || undefined };
  return textToBytes(JSON.stringify(record));
}

/** Undefined for a value that is not the record of an instance. */
export function decodeEndpoint(value: Uint8Array): EndpointRecord | undefined {
  try {
    const { Addr, Metadata, Term } = JSON.parse(bytesToText(value)) as Record<string, unknown>;
    if (typeof Addr !== "string") return undefined;
    return { address: Addr, metadata: Metadata ?? undefined, term: Number(Term) || 0 };
  } catch {
    return undefined;
  }
}

export interface RegistrationOptions {
  readonly ttlSeconds: number;
  /** The keys to keep, at least one. They are written again in each new raft term. */
  pairs(term: number): readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  /** Asked at each heartbeat. While it says no, the keys are withdrawn. */
  isWell?(): Promise<boolean>;
  /** Called after the keys were written, and whenever `isWell` has said no. */
  onState(): void;
  /** Called with each failure. Another attempt follows. */
  onError(error: StatusError): void;
}

/** Keeps keys on a lease, and writes them again after the lease was lost or the keys deleted. */
export class Registration {
  readonly #client: Client;
  readonly #options: RegistrationOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #session: Session | undefined;
  /** The session on whose lease the keys were last written. */
  #written: Session | undefined;
  /** Aborted when the stored keys are missing or out of date. */
  #stored = new AbortController();

  constructor(client: Client, options: RegistrationOptions) {
    this.#client = client;
    this.#options = options;
    this.#running = this.#run();
  }

  get isRegistered(): boolean {
    return this.#written?.isAlive ?? false;
  }

  /** Withdraws the keys. If that fails, they go when the lease expires. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#stored.abort();
    await this.#running;
    await this.#session?.revoke({ deadline: Deadline.in(WRITE_MS) }).catch(() => {});
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const heartbeatMs = (this.#options.ttlSeconds * 1_000) / HEARTBEATS_PER_TTL;
    while (!signal.aborted && !this.#client.isClosed) {
      try {
        const isWell = (await this.#options.isWell?.()) ?? true;
        const context = { signal, deadline: Deadline.in(WRITE_MS), requireLeader: true };
        await (isWell ? this.#store(context) : this.#withdraw(context));
        if (!signal.aborted) await sleep(heartbeatMs, isWell ? this.#stored.signal : signal);
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        if (error.is("leaseNotFound")) this.#session?.close();
        else if (!signal.aborted) this.#options.onError(error);
        this.#stored.abort();
        if (error.is("leaseNotFound")) continue;
        await sleep(error.isOutage ? RETRY_MS : heartbeatMs, signal);
      }
    }
    this.#stored.abort();
  }

  async #store(context: CallContext): Promise<void> {
    const session = this.#session?.isAlive === true ? this.#session : await this.#open(context);
    if (!this.#stored.signal.aborted) return;
    const stored = (this.#stored = new AbortController());
    const pairs = this.#options.pairs(session.raftTerm);
    const success = pairs.map((pair) => ({ requestPut: { ...pair, lease: session.leaseId } }));
    const { header } = await this.#client.call(kv.txn, { success }, context);
    this.#written = session;
    this.#options.onState();
    // A user who may write the key but not read it goes without this watch.
    waitForDelete(this.#client, pairs[0]!.key, header!.revision + 1, {
      signal: stored.signal,
    }).then(
      () => stored.abort(),
      () => {},
    );
  }

  /** The old lease is not revoked: if it still lives, the keys move over without a gap. */
  async #open(context: CallContext): Promise<Session> {
    this.#stored.abort();
    this.#session?.close();
    this.#session = await Session.open(this.#client, this.#options.ttlSeconds, {
      ...context,
      renewalsPerTtl: HEARTBEATS_PER_TTL,
      onNewTerm: () => this.#stored.abort(),
    });
    return this.#session;
  }

  async #withdraw(context: CallContext): Promise<void> {
    await this.#session?.revoke(context);
    this.#session = undefined;
    this.#options.onState();
  }
}
