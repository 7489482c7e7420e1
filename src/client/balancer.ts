import { CODE } from "../proto/index.ts";
import { after, type Timer } from "../timers/index.ts";
import { type Dial, type DialOptions, StatusError, type ClientConnection } from "./connection.ts";
import { type CallContext, late, within } from "./context.ts";

/** The pause between attempts to connect stays short, so that a member's return is noticed soon. */
const BACKOFF_FIRST_MS = 100;
const BACKOFF_MAX_MS = 1_000;
/** How long a member that has failed a call gets no calls, if there are other members. */
const DEMOTED_MS = 1_000;
/** Connections to one endpoint. When all are full, calls wait for a free stream. */
const CONNECTIONS_MAX = 64;

/** Begins the error of a call that was never sent. The grpc-proxy passes it on to its clients. */
export const UNREACHABLE = "no member is reachable";

export interface BalancerOptions extends DialOptions {
  readonly endpoints: readonly string[];
  readonly dial: Dial;
  /** A call that has waited this long for a connection fails as Unavailable. */
  readonly connectWaitMs?: number | undefined;
}

/**
 * Keeps a connection to each endpoint, opened by the first call and again after it has broken.
 * Calls take turns over the open connections; while there is none, a call waits for one. If
 * watches take all streams that a member permits on a connection, another one is opened.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #slots: Slot[];
  /** Endpoints that were replaced. Calls may still be under way on their connections. */
  #dropped: Slot[] = [];
  readonly #waiters = new Set<PromiseWithResolvers<void>>();
  readonly #closing = new AbortController();
  #turn = Math.floor(Math.random() * 2 ** 20);
  #lastError: string | undefined;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#slots = options.endpoints.map((endpoint) => new Slot(endpoint));
  }

  get size(): number {
    return this.#slots.length;
  }

  get endpoints(): string[] {
    return this.#slots.map(({ endpoint }) => endpoint);
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Calls under way stay on their connections; new calls go to these endpoints. */
  setEndpoints(endpoints: readonly string[]): void {
    const known = new Map([...this.#dropped, ...this.#slots].map((slot) => [slot.endpoint, slot]));
    this.#slots = endpoints.map((endpoint) => known.get(endpoint) ?? new Slot(endpoint));
    for (const slot of this.#slots) known.delete(slot.endpoint);
    this.#dropped = [...known.values()].filter((slot) => slot.isBusy || slot.usable.length > 0);
    if (this.#waiters.size > 0) this.#connectAll();
  }

  /** The connection whose turn it is; undefined if none is open. */
  pick(): ClientConnection | undefined {
    let demoted: Slot | undefined;
    for (let left = this.#slots.length; left > 0; left--) {
      const slot = this.#slots[this.#turn++ % this.#slots.length]!;
      const { open } = slot;
      // A server that could not be reached may be back.
      if (open === undefined) this.#connectAll();
      else if (open.isSuspect !== true && !slot.isDemoted) return open;
      else if (demoted === undefined || slot.demotedUntil < demoted.demotedUntil) demoted = slot;
    }
    return demoted?.open;
  }

  /** Resolves when a connection opens. Call after `pick` has failed. Rejects with `StatusError`. */
  async wait(context: CallContext): Promise<void> {
    if (this.isClosed) throw closed();
    const waiter = Promise.withResolvers<void>();
    const { connectWaitMs = Infinity } = this.#options;
    const timer = after(connectWaitMs, () => waiter.reject(this.#unreachable()));
    this.#waiters.add(waiter);
    try {
      await within(waiter.promise, context, () => this.lateError());
    } finally {
      timer.stop();
      this.#waiters.delete(waiter);
    }
  }

  /** Prefers the other connections for a while. */
  demote(connection: ClientConnection): void {
    const slot = this.#slots.find((each) => each.connections.includes(connection));
    if (slot !== undefined) slot.demotedUntil = performance.now() + DEMOTED_MS;
  }

  close(): void {
    this.#closing.abort();
    for (const slot of [...this.#slots, ...this.#dropped]) slot.close();
    for (const waiter of this.#waiters) waiter.reject(closed());
  }

  /** The error of a call whose deadline has passed before it could be sent. */
  lateError(): StatusError {
    if (this.#slots.some((slot) => slot.open !== undefined)) return late(true);
    const why =
      this.#lastError === undefined
        ? "context deadline exceeded while waiting for connections to become ready"
        : `latest balancer error: connection error: desc = "${this.#lastError}"`;
    return new StatusError(CODE.deadlineExceeded, why, true);
  }

  #unreachable(): StatusError {
    const why = this.#lastError ?? "no connection has opened in time";
    return new StatusError(CODE.unavailable, `${UNREACHABLE}: ${why}`, true);
  }

  /** Begins at a random endpoint, so that short-lived clients do not all use the first one. */
  #connectAll(): void {
    const { length } = this.#slots;
    const first = Math.floor(Math.random() * length);
    for (let i = 0; i < length; i++) this.#connect(this.#slots[(first + i) % length]!);
  }

  #connect(slot: Slot): void {
    if (slot.isBusy || slot.open !== undefined || this.isClosed) return;
    slot.isBusy = true;
    this.#options.dial(slot.endpoint, { ...this.#options, signal: this.#closing.signal }).then(
      (connection) => this.#connected(slot, connection),
      (error: Error) => this.#failed(slot, error),
    );
  }

  #connected(slot: Slot, connection: ClientConnection): void {
    if (!connection.usable) {
      connection.close();
      return this.#failed(slot, new Error("the connection is draining"));
    }
    slot.isBusy = false;
    slot.failures = 0;
    slot.connections = [...slot.usable, connection];
    if (this.isClosed || !this.#slots.includes(slot)) return connection.close();
    for (const waiter of this.#waiters) waiter.resolve();
  }

  #failed(slot: Slot, error: Error): void {
    if (this.isClosed) return;
    this.#lastError = error.message;
    const backoff = Math.min(BACKOFF_FIRST_MS * 2 ** slot.failures++, BACKOFF_MAX_MS);
    slot.timer = after(backoff * (1 - Math.random() / 2), () => {
      slot.isBusy = false;
      if (this.#waiters.size > 0) this.#connectAll();
    });
  }
}

const closed = (): StatusError =>
  new StatusError(CODE.canceled, "grpc: the client connection is closing", true);

/** One endpoint and the connections to it. */
class Slot {
  readonly endpoint: string;
  connections: ClientConnection[] = [];
  /** A connection is being opened, or the next attempt is scheduled. */
  isBusy = false;
  failures = 0;
  demotedUntil = 0;
  timer: Timer | undefined;

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  get open(): ClientConnection | undefined {
    const roomy = this.connections.find(({ usable, isFull }) => usable && isFull !== true);
    return roomy ?? this.usable[CONNECTIONS_MAX - 1];
  }

  get usable(): ClientConnection[] {
    return this.connections.filter(({ usable }) => usable);
  }

  get isDemoted(): boolean {
    return this.demotedUntil > 0 && this.demotedUntil >= performance.now();
  }

  close(): void {
    this.timer?.stop();
    for (const connection of this.connections) connection.close();
  }
}
