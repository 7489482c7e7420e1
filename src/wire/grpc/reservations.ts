/**
 * The memory that a connection reserves for the messages of one size class.
 *
 * Holding one stream until others are complete assumes that streams are independent. Behind a proxy
 * they may not be: HAProxy 2.6 stops reading a client's connection while the buffer of one stream
 * is full, so a held message blocks those that it waits for. Still, no message waits forever for
 * one that is incomplete:
 *
 * 1. While one does, the connection is pinged again and again, with a pause after each answer.
 * 2. If no message has got a reservation or used one between two answers, the capacity doubles. The
 *    peer has then seen all grants and is running, so a distant or paused client does not count.
 * 3. The capacity has no limit, and shrinks only when no reserved message is incomplete.
 *
 * `LargeRequests` bounds the bytes that arrive this way.
 */
import { ByteSemaphore, type Claim } from "./byte-semaphore.ts";
import { type Deadlines, Expiring } from "./deadlines.ts";

/** The usual capacity: twice the window of a connection. */
export const RESERVED_BYTES = 8 * 1024 * 1024;
/** The pause between an answer and the next ping. */
const PAUSE_MS = 20;

export interface ReservationsOptions {
  readonly deadlines: Deadlines;
  /** Pings the peer, and calls `answered` with the time of its answer. */
  readonly ping: (answered: (nowMs: number) => void) => void;
}

export class Reservations extends Expiring {
  readonly #options: ReservationsOptions;
  readonly #semaphore: ByteSemaphore;
  /** The claims of incomplete messages that have their reservation. */
  readonly #arriving = new Set<Claim>();
  #extraBytes = 0;
  #hasAdvanced = false;
  /** Whether a ping or the pause after one is under way. */
  #isWatching = false;

  /** `server` is where the complete messages of all connections wait. */
  constructor(server: ByteSemaphore, options: ReservationsOptions) {
    super();
    this.#options = options;
    // While the server is busy, each connection has one message under way, so they take turns.
    const capacity = (): number => (server.hasWaiting ? 0 : RESERVED_BYTES) + this.#extraBytes;
    this.#semaphore = new ByteSemaphore(capacity);
  }

  get heldBytes(): number {
    return this.#semaphore.heldBytes;
  }

  get isEnlarged(): boolean {
    return this.#extraBytes > 0;
  }

  /** Returns true if the claim has its bytes now. Otherwise it waits. */
  acquire(claim: Claim): boolean {
    return this.#semaphore.acquire(claim);
  }

  /** The claim has got its bytes, and its message is incomplete. */
  expect(claim: Claim): void {
    this.#arriving.add(claim);
    this.#hasAdvanced = true;
  }

  advanced(claim: Claim): void {
    this.#hasAdvanced ||= this.#arriving.has(claim);
  }

  /** The message is complete. Returns whether it has its reservation. */
  complete(claim: Claim): boolean {
    return this.#arriving.delete(claim);
  }

  release(claim: Claim): void {
    this.#arriving.delete(claim);
    this.#semaphore.release(claim);
  }

  tick(): void {
    if (this.#arriving.size === 0) this.#extraBytes = 0;
    // The capacity has grown if the server is no longer busy.
    this.#semaphore.grantWaiting();
  }

  /** Call this after `acquire` and `expect`. Like all output, its ping may close the connection. */
  watch(): void {
    if (this.#isWatching || !this.#waitsForPeer) return;
    this.#hasAdvanced = true;
    this.expired();
  }

  override expired(): void {
    this.#isWatching = this.#waitsForPeer;
    if (this.#isWatching) this.#options.ping((nowMs) => this.#answered(nowMs));
  }

  get #waitsForPeer(): boolean {
    return this.#arriving.size > 0 && this.#semaphore.hasWaiting;
  }

  #answered(nowMs: number): void {
    const isStalled = this.#waitsForPeer && !this.#hasAdvanced;
    this.#hasAdvanced = false;
    this.deadlineMs = nowMs + PAUSE_MS;
    this.#options.deadlines.add(this);
    if (!isStalled) return;
    this.#extraBytes = 2 * this.#extraBytes + RESERVED_BYTES;
    this.#semaphore.grantWaiting();
  }
}
