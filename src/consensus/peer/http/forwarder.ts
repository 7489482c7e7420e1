import type { Agent } from "node:http";
import { after, type Timer } from "../../../common/timers/index.ts";
import { descriptors } from "../../../wire/sockets/index.ts";
import type { PeerReply } from "../../member/index.ts";
import type { PeerRoute } from "../calls.ts";
import { newAgent } from "./call.ts";

/** An idle connection gives its descriptor back after this time. */
const IDLE_MS = 5000;

/** One descriptor of the budget. It carries one request at a time, and is dialled when needed. */
interface Connection {
  readonly agent: Agent;
  readonly stop: AbortController;
  idleTimer?: Timer;
}

export type Forwarded<T> = (route: PeerRoute) => Promise<PeerReply<T>>;

/**
 * The pool of connections on which the requests of clients go to one leader. Clients decide how
 * many requests there are, so the pool grows only within the budget of descriptors. Beyond that,
 * requests wait in order, at most one for each open call of a client.
 */
export class Forwarder {
  readonly leader: bigint;
  readonly #all = new Set<Connection>();
  /** The last one is used first, so that those of a burst expire. */
  readonly #idle: Connection[] = [];
  readonly #waiting = new Set<(connection?: Connection) => void>();

  constructor(leader: bigint) {
    this.leader = leader;
  }

  /** The wait for a connection counts towards the route's timeout. `ask` must not reject. */
  async send<T>(route: PeerRoute, ask: Forwarded<T>): Promise<PeerReply<T>> {
    const until = performance.now() + route.timeoutMs;
    const connection = this.#idle.pop() ?? this.#add() ?? (await this.#wait(route.timeoutMs));
    if (connection === undefined) return { kind: "unreached", reason: "too many open files" };
    const { agent, stop, idleTimer } = connection;
    idleTimer?.stop();
    const timeoutMs = until - performance.now();
    const reply = await ask({ ...route, agent, signal: stop.signal, timeoutMs });
    if (!stop.signal.aborted) this.#release(connection, reply);
    return reply;
  }

  /** Fails all requests, and gives all descriptors back. */
  close(): void {
    for (const wake of this.#waiting) wake();
    this.#idle.length = 0;
    for (const connection of this.#all) this.#remove(connection);
  }

  #add(): Connection | undefined {
    if (!descriptors.take("forwards", 1)) return undefined;
    const connection = { agent: newAgent({ keepsThem: true }), stop: new AbortController() };
    this.#all.add(connection);
    return connection;
  }

  #wait(timeoutMs: number): Promise<Connection | undefined> {
    if (this.#all.size === 0) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const wake = (connection?: Connection): void => {
        timer.stop();
        this.#waiting.delete(wake);
        resolve(connection);
      };
      const timer = after(timeoutMs, () => wake()).unref();
      this.#waiting.add(wake);
    });
  }

  #release(connection: Connection, { kind }: PeerReply<unknown>): void {
    const [wake] = this.#waiting;
    if (wake !== undefined) return wake(connection);
    // The leader may accept no more connections, so the next request should get an open one.
    if (kind === "unreached") return this.#remove(connection);
    this.#idle.push(connection);
    connection.idleTimer = after(IDLE_MS, () => {
      this.#idle.splice(this.#idle.indexOf(connection), 1);
      this.#remove(connection);
    }).unref();
  }

  #remove(connection: Connection): void {
    this.#all.delete(connection);
    connection.idleTimer?.stop();
    connection.stop.abort();
    connection.agent.destroy();
    descriptors.give("forwards", 1);
  }
}
