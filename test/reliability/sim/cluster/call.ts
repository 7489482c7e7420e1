import { concatBytes, copyBytes } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import {
  type Caller,
  CallHooks,
  type Message,
  Metadata,
  type ServerCall,
} from "../../../../src/wire/grpc/index.ts";
import type { Claims } from "../claims/claims.ts";
import type { Clock } from "./clock.ts";
import type { Network } from "./network.ts";

/** Bytes that may wait for a client to read. The limit is low, so that watches fall behind. */
const CAPACITY_BYTES = 1500;

export interface Status {
  readonly code: number;
  readonly message: string;
}

/** Called on the client's side of a call. */
export interface CallEvents {
  message(bytes: Uint8Array): void;
  /** Called once, after all messages. */
  end(status: Status): void;
}

/** A running member, as clients see it. */
export interface Host {
  readonly name: string;
  readonly isAlive: boolean;
  readonly member: Member | undefined;
  serve(call: ServerCall): void;
  arrive(work: () => void): void;
  /** Open calls. They break when the process ends. */
  readonly calls: Set<ClientCall>;
}

const UNAVAILABLE: Status = { code: 14, message: "the connection broke" };
const CANCELLED: Status = { code: 1, message: "cancelled" };

export interface CallOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly claims: Claims;
  /** Name of the client. */
  readonly client: string;
  /** Without a token the client is root, by its certificate. */
  readonly token?: string | undefined;
  readonly host: Host;
  readonly path: string;
  readonly events: CallEvents;
}

/**
 * One call, with its client and its server side. Messages arrive in order while the connection
 * holds. When the connection breaks, each side notices after some time.
 */
export class ClientCall implements ServerCall {
  readonly caller: Caller;
  readonly path: string;
  readonly metadata = new Metadata([["client-api-version", "3.7"]]);
  readonly deadlineMs = undefined;
  /** Nothing is reported to it, because the simulation has no metrics, traces or audit. */
  readonly hooks = new CallHooks();
  context: unknown;
  bufferedBytes = 0;
  onMessage: ServerCall["onMessage"] = () => {};
  onHalfClose: ServerCall["onHalfClose"] = () => {};
  onClose: ServerCall["onClose"] = () => {};
  onDrain: ServerCall["onDrain"] = () => {};
  readonly #options: CallOptions;
  #isServerOpen = true;
  #isClientOpen = true;
  #isBroken = false;
  #isFull = false;
  #upAt = 0;
  #downAt = 0;
  /** The client reads nothing until then. */
  #readsAgainAt = 0;
  /** A check for each request. Answers come in their order, and further ones belong to the last. */
  readonly #checks: ((response: Uint8Array) => void)[] = [];
  #answers = 0;

  constructor(options: CallOptions) {
    this.#options = options;
    this.path = options.path;
    this.caller = {
      address: options.client,
      token: options.token,
      ...(options.token === undefined && { commonName: "root" }),
    };
    this.#options.host.calls.add(this);
    this.#up(() => this.#options.host.serve(this));
  }

  // ---- the client's end

  write(bytes: Uint8Array): void {
    this.#up(() => {
      if (!this.#isServerOpen) return;
      const { claims, host } = this.#options;
      this.#checks.push(claims.asked(host.member!, this.path, bytes));
      this.onMessage(copyBytes(bytes), this);
    });
  }

  halfClose(): void {
    this.#up(() => {
      if (this.#isServerOpen) this.onHalfClose(this);
    });
  }

  cancel(): void {
    if (!this.#isClientOpen) return;
    this.#isClientOpen = false;
    this.#up(() => this.#closeServer(CANCELLED));
    this.#options.events.end(CANCELLED);
  }

  /** Makes the client stop reading for some time. */
  stopReading(ms: number): void {
    this.#readsAgainAt = this.#options.clock.now + ms;
  }

  // ---- the server's end

  get isOpen(): boolean {
    return this.#isServerOpen;
  }

  reply(message: Message): void {
    if (!this.#isServerOpen) return;
    this.send(message);
    this.end({ code: 0, message: "" });
  }

  send(message: Message): boolean {
    if (!this.#isServerOpen) return false;
    const bytes = message instanceof Uint8Array ? copyBytes(message) : concatBytes(message);
    (this.#checks[this.#answers++] ?? this.#checks.at(-1))?.(bytes);
    this.bufferedBytes += bytes.length;
    if (this.bufferedBytes >= CAPACITY_BYTES) this.#isFull = true;
    this.#down(() => {
      this.#left(bytes.length);
      if (this.#isClientOpen) this.#options.events.message(bytes);
    });
    return !this.#isFull;
  }

  end({ code, message }: Status): void {
    if (!this.#isServerOpen) return;
    this.#closeServer({ code, message });
    this.#down(() => this.#endClient({ code, message }));
  }

  // ---- between them

  /**
   * Breaks the call. If only the process ended, its machine tells the client; a machine without
   * power tells nobody.
   */
  hostEnded(how: "process" | "machine"): void {
    this.#isServerOpen = false;
    this.#isBroken = true;
    const { clock, network, host, client } = this.#options;
    const isNotified = how === "process" && network.isOpen(host.name, client);
    const ms = isNotified ? network.aheadMs(host.name) + network.delay() : KEEPALIVE_MS;
    clock.after(ms, () => this.#endClient(UNAVAILABLE));
  }

  #up(work: () => void): void {
    const { clock, network, client, host } = this.#options;
    if (this.#isBroken) return;
    if (network.breaks(client, host.name)) return this.#break();
    this.#upAt = Math.max(this.#upAt, clock.now + network.delay());
    clock.at(this.#upAt, () => {
      if (!host.isAlive) this.hostEnded("process");
      else host.arrive(() => this.#isBroken || work());
    });
  }

  #down(work: () => void): void {
    const { clock, network, client, host } = this.#options;
    if (this.#isBroken) return;
    if (network.breaks(host.name, client)) return this.#break();
    const leavesAt = clock.now + network.aheadMs(host.name);
    this.#downAt = Math.max(this.#downAt, leavesAt + network.delay(), this.#readsAgainAt);
    clock.at(this.#downAt, () => this.#isBroken || work());
  }

  #left(bytes: number): void {
    this.bufferedBytes -= bytes;
    if (!this.#isFull || this.bufferedBytes > 0 || !this.#isServerOpen) return;
    this.#options.host.arrive(() => {
      if (!this.#isFull || this.bufferedBytes > 0 || !this.#isServerOpen) return;
      this.#isFull = false;
      this.onDrain(this);
    });
  }

  #break(): void {
    const { clock, host } = this.#options;
    this.#isBroken = true;
    clock.after(KEEPALIVE_MS, () => this.#endClient(UNAVAILABLE));
    clock.after(KEEPALIVE_MS, () => {
      if (host.isAlive) host.arrive(() => this.#closeServer(CANCELLED));
    });
  }

  #endClient(status: Status): void {
    if (!this.#isClientOpen) return;
    this.#isClientOpen = false;
    this.#options.events.end(status);
  }

  #closeServer(status: Status): void {
    if (!this.#isServerOpen) return;
    this.#isServerOpen = false;
    this.#options.host.calls.delete(this);
    this.hooks.ended(status);
    this.onClose(status);
  }
}

/** Time after which one side notices that the other does not answer. */
const KEEPALIVE_MS = 1500;
