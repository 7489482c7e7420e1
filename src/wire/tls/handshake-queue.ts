import { after } from "../../common/timers/index.ts";

/** The most handshakes whose input is read in one turn of the event loop. */
export const UNDER_WAY_MAX = 8;
/** The most handshakes that may wait to begin. Beyond this, the oldest is dropped. */
export const WAITING_MAX = 4096;
/**
 * The most handshakes that have begun and hold memory in OpenSSL. Beyond this, the oldest is
 * dropped.
 */
export const BEGUN_MAX = 1024;
/** Time from one step of the queue to the next. */
const STEP_MS = 1;

/** The server's side of a TLS handshake, as the queue sees it. */
export interface Handshake {
  /** Answers the client's first message, and continues to read its input. */
  begin(): void;
  /** Leaves the client's input unread until `resume`. */
  suspend(): void;
  resume(): void;
  /** Closes the connection because the queue is full. */
  drop(): void;
}

/**
 * Spreads TLS handshakes over time. Each costs the event loop a millisecond or more, so a thousand
 * in one turn would outlast an election timeout.
 *
 * A step begins one handshake, and between two steps the event loop serves all connected clients.
 * So new and connected clients cannot starve each other.
 *
 * If more than `UNDER_WAY_MAX` have begun, they are read in rotation. So a client that stalls does
 * not block other clients, and many clients that stall and then continue at once cannot make one
 * turn long.
 */
export class HandshakeQueue {
  readonly #later: (step: () => void) => void;
  readonly #waiting = new Set<Handshake>();
  /** Oldest first. Invariant: each is either in `#underWay` or in `#suspended`. */
  readonly #begun = new Set<Handshake>();
  readonly #underWay = new Set<Handshake>();
  readonly #suspended = new Set<Handshake>();
  #isScheduled = false;
  #takesNewest = false;

  /** `later` runs a step in a later turn, after the event loop has read its sockets. */
  constructor(later: (step: () => void) => void = (step) => after(STEP_MS, step)) {
    this.#later = later;
  }

  /**
   * Adds a handshake whose client has sent its first bytes. If the queue is idle, it begins at
   * once.
   */
  join(handshake: Handshake): void {
    this.#makeSpace(this.#waiting, WAITING_MAX);
    this.#waiting.add(handshake);
    if (!this.#isScheduled) this.#step();
  }

  /** Removes a handshake that has succeeded or failed. Its connection is read again. */
  leave(handshake: Handshake): void {
    this.#waiting.delete(handshake);
    this.#begun.delete(handshake);
    this.#underWay.delete(handshake);
    if (this.#suspended.delete(handshake)) handshake.resume();
  }

  #step(): void {
    this.#isScheduled = this.#waiting.size + this.#suspended.size > 0;
    if (!this.#isScheduled) return;
    if (this.#begun.size >= UNDER_WAY_MAX) this.#suspendAll();
    if (this.#waiting.size > 0) this.#begin(this.#next());
    this.#resumeSome();
    this.#later(() => this.#step());
  }

  /**
   * Picks the oldest and the newest handshake alternately, so that a new client need not wait until
   * a flood of handshakes has ended.
   */
  #next(): Handshake {
    this.#takesNewest = !this.#takesNewest;
    return [...this.#waiting].at(this.#takesNewest ? -1 : 0)!;
  }

  #begin(handshake: Handshake): void {
    this.#makeSpace(this.#begun, BEGUN_MAX);
    this.#waiting.delete(handshake);
    this.#begun.add(handshake);
    this.#underWay.add(handshake);
    handshake.begin();
  }

  #suspendAll(): void {
    for (const handshake of this.#underWay) {
      handshake.suspend();
      this.#suspended.add(handshake);
    }
    this.#underWay.clear();
  }

  /** Fills the free slots with the handshakes that have been suspended longest. */
  #resumeSome(): void {
    for (const handshake of this.#suspended) {
      if (this.#underWay.size === UNDER_WAY_MAX) return;
      this.#suspended.delete(handshake);
      this.#underWay.add(handshake);
      handshake.resume();
    }
  }

  #makeSpace(handshakes: ReadonlySet<Handshake>, countMax: number): void {
    const [oldest] = handshakes;
    if (oldest === undefined || handshakes.size < countMax) return;
    this.leave(oldest);
    oldest.drop();
  }
}
