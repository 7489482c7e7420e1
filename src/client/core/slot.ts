import type { Timer } from "../../common/timers/index.ts";
import type { ClientConnection } from "./calls/connection.ts";
import type { Target } from "./resolver.ts";

/** How long a member that has failed a call gets no calls, if there are other members. */
const DEMOTED_MS = 1_000;
/** The most connections to one server. When all are full, calls wait for a free stream. */
const CONNECTIONS_MAX = 64;

/** One server and the connections to it. */
export class Slot {
  readonly target: Target;
  connections: ClientConnection[] = [];
  /** A connection is being opened, or the next attempt is scheduled. */
  isBusy = false;
  failures = 0;
  /** Why the last attempt to connect has failed; undefined after a success. */
  problem: string | undefined;
  /** The start and the end of the server's latest unbroken period of demotion. */
  demotedSince = 0;
  demotedUntil = 0;
  /** Set during the pause after a failed attempt. */
  timer: Timer | undefined;

  constructor(target: Target) {
    this.target = target;
  }

  get open(): ClientConnection | undefined {
    const notFull = this.connections.find(({ usable, isFull }) => usable && isFull !== true);
    return notFull ?? this.usable[CONNECTIONS_MAX - 1];
  }

  get usable(): ClientConnection[] {
    return this.connections.filter(({ usable }) => usable);
  }

  get isDemoted(): boolean {
    return this.demotedUntil > 0 && this.demotedUntil >= performance.now();
  }

  serves({ endpoint, ip }: Target): boolean {
    return this.target.endpoint === endpoint && this.target.ip === ip;
  }

  demote(): void {
    if (!this.isDemoted) this.demotedSince = performance.now();
    this.demotedUntil = performance.now() + DEMOTED_MS;
  }

  close(): void {
    this.timer?.stop();
    for (const connection of this.connections) connection.close();
  }
}
