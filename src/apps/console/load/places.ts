import { every, type Timer } from "../../../common/timers/index.ts";

/** How often the holders are checked, while a request waits. */
const LOOK_MS = 500;
/** Above this number of waiting requests, a user's next one is refused. */
const WAITING_OF_USER_MAX = 256;
const OWN_PATIENCE_MS = 60_000;

export interface PlaceLimits {
  readonly total: number;
  readonly ofUser: number;
  /** While all places are taken and a request waits, a slow client keeps its place this long. */
  readonly patienceMs: number;
  /** The patience with a slow client that delays only requests of its own user. By default 60 s. */
  readonly ownPatienceMs?: number;
}

/** A request that needs a place. */
export interface Visitor {
  readonly user: string;
  /** Whether the request waits for its client, to send the body or to read the answer. */
  isWaitingForClient(): boolean;
  /** Called once the request has its place. */
  enter(): void;
  /** Closes the request's connection. Its owner must then call `leave`. */
  disconnect(): void;
}

/**
 * Lets only a few requests work at once. The others wait, and their users take turns. So the memory
 * of all requests is at most `total` times that of the largest, however many arrive.
 */
export class Places {
  readonly #limits: PlaceLimits;
  /** Each holder, with the milliseconds for which its client has delayed a waiting request. */
  readonly #holders = new Map<Visitor, number>();
  /** By user, in the order of their next turns. No set is empty. */
  readonly #waiting = new Map<string, Set<Visitor>>();
  #timer: Timer | undefined;

  constructor(limits: PlaceLimits) {
    this.#limits = limits;
  }

  /** Returns false if too many requests of the user wait already. */
  ask(visitor: Visitor): boolean {
    const queue = this.#waiting.get(visitor.user) ?? new Set();
    if (queue.size >= WAITING_OF_USER_MAX) return false;
    this.#waiting.set(visitor.user, queue.add(visitor));
    this.#fill();
    return true;
  }

  /** Frees the visitor's place, or ends its wait. A second call does nothing. */
  leave(visitor: Visitor): void {
    const queue = this.#waiting.get(visitor.user);
    if (queue?.delete(visitor) === true && queue.size === 0) this.#waiting.delete(visitor.user);
    this.#holders.delete(visitor);
    this.#fill();
  }

  #fill(): void {
    // A user who gets a place goes to the end of the map, where this loop meets the user again.
    for (const [user, queue] of this.#waiting) {
      if (this.#holders.size === this.#limits.total) break;
      if (this.#placesOf(user) === this.#limits.ofUser) continue;
      const visitor = queue.values().next().value!;
      queue.delete(visitor);
      this.#waiting.delete(user);
      if (queue.size > 0) this.#waiting.set(user, queue);
      this.#holders.set(visitor, 0);
      visitor.enter();
    }
    if (this.#waiting.size > 0) this.#timer ??= every(LOOK_MS, () => this.#look()).unref();
    else this.#timer = void this.#timer?.stop();
  }

  #placesOf(user: string): number {
    return [...this.#holders.keys()].filter((holder) => holder.user === user).length;
  }

  /** Disconnects the clients that have kept others waiting for too long. */
  #look(): void {
    const isFull = this.#holders.size === this.#limits.total;
    const { ownPatienceMs = OWN_PATIENCE_MS } = this.#limits;
    const patienceMs = isFull ? this.#limits.patienceMs : ownPatienceMs;
    for (const [holder, ms] of this.#holders) {
      const isInTheWay = isFull || this.#waiting.has(holder.user);
      if (!isInTheWay || !holder.isWaitingForClient()) continue;
      this.#holders.set(holder, ms + LOOK_MS);
      if (ms >= patienceMs) holder.disconnect();
    }
  }
}
