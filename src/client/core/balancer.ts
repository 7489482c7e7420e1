import { setMaxListeners } from "node:events";
import { backoffMs } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import type { LookUp } from "../../wire/sockets/index.ts";
import {
  type Dial,
  type DialOptions,
  StatusError,
  type ClientConnection,
} from "./calls/connection.ts";
import { type CallContext, late, within } from "./context.ts";
import { Resolver, type Target } from "./resolver.ts";
import { Slot } from "./slot.ts";
import { isTlsRefusal } from "./channel/socket.ts";

/** The pause between attempts to connect stays short, so that a member's return is noticed soon. */
const BACKOFF = { firstMs: 100, maxMs: 1_000 };

/**
 * The start of the error message of a call that was never sent. The grpc-proxy passes the message
 * on to its clients.
 */
export const UNREACHABLE = "no member is reachable";

export interface BalancerOptions extends DialOptions {
  readonly endpoints: readonly string[];
  readonly dial: Dial;
  /** A call that has waited this long for a connection fails as Unavailable. */
  readonly connectWaitMs?: number | undefined;
  /** If set, each IP address of an endpoint's host name counts as a separate member. */
  readonly lookUp?: LookUp | undefined;
  /**
   * A server that has refused calls for this long, for lack of a leader, is dialed again. Behind a
   * load balancer, the new connection may reach another member.
   */
  readonly leaderlessMs?: number | undefined;
  readonly onConnection?: ((event: ConnectionEvent) => void) | undefined;
}

/** `failed` is an attempt to connect; `lost` is a connection that was open. */
export type ConnectionEvent =
  | { readonly kind: "dialing"; readonly target: Target }
  | { readonly kind: "opened"; readonly target: Target }
  | { readonly kind: "failed" | "lost"; readonly target: Target; readonly reason: string };

/**
 * Keeps a connection to each server, opened by the first call and again after it has broken. Calls
 * go to the open connections in round-robin order; while there is none, a call waits for one. If
 * watches take all streams that a member permits on a connection, another one is opened.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #resolvers: Resolver[] = [];
  #slots: Slot[] = [];
  /** Connections that get no new calls, and close after their last one. */
  #retired: ClientConnection[] = [];
  readonly #waiters = new Set<PromiseWithResolvers<void>>();
  readonly #closing = new AbortController();
  #roundRobin = Math.floor(Math.random() * 2 ** 20);
  #lastError: string | undefined;

  constructor(options: BalancerOptions) {
    this.#options = options;
    try {
      // Each attempt to connect listens to the signal.
      setMaxListeners(0, this.#closing.signal);
    } catch {
      // Node refuses the signals of a simulated browser, such as jsdom. They have no such limit.
    }
    this.setEndpoints(options.endpoints);
  }

  get size(): number {
    return this.#slots.length;
  }

  get endpoints(): string[] {
    return this.#resolvers.map(({ endpoint }) => endpoint);
  }

  get isConnected(): boolean {
    return this.#slots.some((slot) => slot.usable.length > 0);
  }

  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Calls under way stay on their connections; new calls go to these endpoints. */
  setEndpoints(endpoints: readonly string[]): void {
    const known = new Map(this.#resolvers.map((resolver) => [resolver.endpoint, resolver]));
    const { lookUp } = this.#options;
    this.#resolvers = endpoints.map((each) => known.get(each) ?? new Resolver(each, lookUp));
    this.#arrangeSlots();
    if (this.#waiters.size > 0) this.#connectAll();
  }

  /** Closes the retired connections now, which breaks the calls that are still on them. */
  closeRetired(): void {
    for (const connection of this.#retired.splice(0)) connection.close();
  }

  /**
   * The next connection in round-robin order. A suspect or demoted one is returned only if there is
   * no other. Undefined if none is open.
   */
  pick(): ClientConnection | undefined {
    this.#resolveDue();
    let demoted: Slot | undefined;
    for (let left = this.#slots.length; left > 0; left--) {
      const slot = this.#slots[this.#roundRobin++ % this.#slots.length]!;
      const { open } = slot;
      // This server has no open connection. It may be reachable again, so it is dialed.
      if (open === undefined) this.#connectAll();
      else if (open.isSuspect !== true && !slot.isDemoted) return open;
      else if (demoted === undefined || slot.demotedUntil < demoted.demotedUntil) demoted = slot;
    }
    return demoted?.open;
  }

  /** Resolves when `pick` may succeed. Call after `pick` has failed. Rejects with `StatusError`. */
  async wait(context: CallContext): Promise<void> {
    if (this.isClosed) throw closed();
    const refusal = this.#refusalOfAnonymous();
    if (refusal !== undefined) throw this.#unreachable(refusal);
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

  /**
   * Makes `pick` avoid the server of this connection for a while, after it has failed a call. If
   * the server has had no leader for `leaderlessMs`, its connections are also retired.
   */
  demote(connection: ClientConnection, error: StatusError): void {
    const slot = this.#slots.find((each) => each.connections.includes(connection));
    if (slot === undefined) return;
    slot.demote();
    this.#refreshAddressesSoon();
    const { leaderlessMs = Infinity } = this.#options;
    if (!error.is("noLeader") || performance.now() - slot.demotedSince < leaderlessMs) return;
    slot.demotedSince = performance.now();
    this.#retire(slot);
  }

  close(): void {
    this.#closing.abort();
    for (const each of [...this.#slots, ...this.#retired]) each.close();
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

  /**
   * The TLS error with which a server has refused a client that hides its certificate, if all other
   * servers have failed too. It counts until the next attempt is due, since the server may change.
   */
  #refusalOfAnonymous(): string | undefined {
    if (this.#options.hidesCertificate !== true) return undefined;
    if (this.#slots.some(({ problem }) => problem === undefined)) return undefined;
    return this.#slots.find(({ timer, problem }) => timer && isTlsRefusal(problem!))?.problem;
  }

  #unreachable(why: string = this.#lastError ?? "no connection has opened in time"): StatusError {
    return new StatusError(CODE.unavailable, `${UNREACHABLE}: ${why}`, true);
  }

  #refreshAddressesSoon(): void {
    for (const resolver of this.#resolvers) resolver.refreshSoon();
  }

  #resolveDue(): void {
    for (const resolver of this.#resolvers) {
      if (!resolver.isDue || this.isClosed) continue;
      void resolver.resolve(this.#closing.signal).then(() => {
        this.#arrangeSlots();
        this.#connectAll();
      });
    }
  }

  /** Gives each target a slot, and retires the slots of servers that are no longer targets. */
  #arrangeSlots(): void {
    const old = this.#slots;
    this.#slots = this.#resolvers
      .flatMap(({ targets }) => targets)
      .map((target) => old.find((slot) => slot.serves(target)) ?? new Slot(target));
    for (const slot of old.filter((each) => !this.#slots.includes(each))) {
      slot.timer?.stop();
      this.#retire(slot);
    }
  }

  #retire(slot: Slot): void {
    const connections = slot.connections.splice(0);
    for (const connection of connections) connection.closeWhenIdle?.();
    this.#retired = [...this.#retired, ...connections].filter(({ usable }) => usable);
  }

  /**
   * Dials each server that has no connection with a free stream. The first one is chosen at random,
   * so that short-lived clients do not all use the same server.
   */
  #connectAll(): void {
    this.#resolveDue();
    const { length } = this.#slots;
    const first = Math.floor(Math.random() * length);
    for (let i = 0; i < length; i++) this.#connect(this.#slots[(first + i) % length]!);
    // A connection that was full may have a free stream again. No new connection opens then, so the
    // waiting calls are woken here.
    if (this.#waiters.size > 0 && this.#slots.some((slot) => slot.open !== undefined)) this.#wake();
  }

  #wake(): void {
    for (const waiter of this.#waiters) waiter.resolve();
  }

  #connect(slot: Slot): void {
    if (slot.isBusy || slot.open !== undefined || this.isClosed) return;
    slot.isBusy = true;
    const { target } = slot;
    const { dial, onConnection } = this.#options;
    const onLost = (reason: string): void => {
      this.#refreshAddressesSoon();
      if (this.#slots.includes(slot)) onConnection?.({ kind: "lost", target, reason });
    };
    const { signal } = this.#closing;
    onConnection?.({ kind: "dialing", target });
    dial(target.endpoint, { ...this.#options, ip: target.ip, signal, onLost }).then(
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
    slot.problem = undefined;
    slot.connections = [...slot.usable, connection];
    if (this.isClosed || !this.#slots.includes(slot)) return connection.close();
    this.#options.onConnection?.({ kind: "opened", target: slot.target });
    this.#wake();
  }

  #failed(slot: Slot, error: Error): void {
    if (this.isClosed || !this.#slots.includes(slot)) return;
    slot.problem = error.message;
    // A host name often has an address at which no server listens. A TLS error of another address
    // is preferred, so that "connection refused" does not hide a wrong certificate.
    const refused = this.#slots.find(
      ({ target, problem = "" }) => target.ip !== undefined && isTlsRefusal(problem),
    );
    this.#lastError = (refused ?? slot).problem;
    this.#refreshAddressesSoon();
    this.#options.onConnection?.({ kind: "failed", target: slot.target, reason: error.message });
    slot.timer = after(backoffMs(BACKOFF, slot.failures++) * (1 - Math.random() / 2), () => {
      slot.isBusy = false;
      slot.timer = undefined;
      if (this.#waiters.size > 0) this.#connectAll();
    });
    if (this.#refusalOfAnonymous() !== undefined) this.#wake();
  }
}

const closed = (): StatusError =>
  new StatusError(CODE.canceled, "grpc: the client connection is closing", true);
