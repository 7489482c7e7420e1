import type { Caller } from "../../../wire/grpc/index.ts";
import type { Holder } from "../../../wire/policy/index.ts";
import type { MemoryShares } from "./memory-shares.ts";
import { Tally } from "./tally.ts";

/** The estimated memory of a connection. */
const CONNECTION_BYTES = 32 * 1024;

/** What is known about the callers on a connection. One of several users belongs to a proxy. */
type Callers = "none" | "anonymous" | "one user" | "several users";

interface Connection {
  readonly address: string;
  readonly close: () => void;
  callers: Callers;
  /** Undefined with several users. */
  holder: Holder | undefined;
  /** The token of the latest call, so that further calls with it need no look-up. */
  token: string | undefined;
}

/**
 * The connections of clients by holder. A connection belongs to its host until a call shows a
 * user. Nobody knows whose a new connection is, so it is always accepted; if descriptors or memory
 * are short, and a share limits the largest holder, that user loses one in exchange. When
 * connections exhaust the memory, the largest holder loses one even without a share.
 */
export class Connections {
  /** How many may be open where shares apply. */
  limit = Infinity;
  readonly #shares: MemoryShares;
  readonly #open = new Set<Connection>();
  readonly #byAddress = new Map<string, Connection>();
  /** The connections of each holder, oldest first. No list is empty. */
  readonly #byHolder = new Map<Holder, Connection[]>();
  readonly #counts = new Tally<Holder>();

  constructor(shares: MemoryShares) {
    this.#shares = shares;
    shares.holders.track("connections", () => ({
      ...this.#counts.use(shares.holders.areUsersSharing ? this.limit : Infinity),
      used: this.#open.size,
    }));
  }

  get size(): number {
    return this.#open.size;
  }

  /**
   * Adds a connection from `host:port`, or from "@" for a Unix socket. It may call the `close` of
   * this or another connection. Call the result when the connection has ended.
   */
  accept(address: string, close: () => void): () => void {
    const token = undefined;
    const connection: Connection = { address, close, callers: "none", holder: undefined, token };
    this.#open.add(connection);
    if (address !== "@") this.#byAddress.set(address, connection);
    this.#assign(connection, this.#shares.holders.of({ address, token }));
    if (!this.#shares.memory.admitsMore(this.size * CONNECTION_BYTES)) this.#shed(connection);
    else if (this.#shares.holders.areUsersSharing) this.#makeRoom();
    return () => this.#remove(connection);
  }

  /** Notes a call whose token was checked, or with `user` a successful log-in. */
  noteCall(caller: Caller, user?: Holder): void {
    const connection = this.#byAddress.get(caller.connection ?? caller.address);
    if (connection?.holder === undefined) return;
    const isKnown =
      connection.callers === (this.#shares.holders.hasUsers ? "one user" : "anonymous");
    if (isKnown && user === undefined && connection.token === caller.token) return;
    connection.token = caller.token;
    const holder = user ?? this.#shares.holders.of(caller);
    if (holder.startsWith("host ")) {
      if (connection.callers === "none") connection.callers = "anonymous";
    } else if (holder !== connection.holder) {
      const isFirst = connection.callers !== "one user";
      connection.callers = isFirst ? "one user" : "several users";
      this.#assign(connection, isFirst ? holder : undefined);
    }
  }

  /** Among equal holders the new connection goes, so that running programs go on. */
  #shed(added: Connection): void {
    const holder = this.#counts.isAmongLargest(added.holder!)
      ? added.holder!
      : this.#counts.largest()!;
    this.#shares.holders.noteRefusal("connections", holder);
    this.#closeNewest(holder);
  }

  #makeRoom(): void {
    const largest = this.#counts.largest()!;
    if (!this.#shares.holders.limits(largest)) return;
    if (this.#open.size <= this.limit && !this.#takesTooMuchMemory(largest)) return;
    this.#shares.holders.countRefusal("connections", largest);
    this.#closeNewest(largest);
  }

  /** A holder keeps its connections if its memory is mostly in watches. */
  #takesTooMuchMemory(holder: Holder): boolean {
    const bytes = this.#counts.of(holder) * CONNECTION_BYTES;
    return 2 * bytes >= this.#shares.held.of(holder) && this.#shares.isExceeded(holder);
  }

  /** Closes the holder's newest connection, so that its running programs go on. */
  #closeNewest(holder: Holder): void {
    const connection = this.#byHolder.get(holder)!.at(-1)!;
    this.#remove(connection);
    connection.close();
  }

  #remove(connection: Connection): void {
    const { address } = connection;
    this.#open.delete(connection);
    // A client can use one address for connections to two ports.
    if (this.#byAddress.get(address) === connection) this.#byAddress.delete(address);
    this.#assign(connection, undefined);
  }

  #assign(connection: Connection, holder: Holder | undefined): void {
    if (connection.holder !== undefined) {
      const list = this.#byHolder.get(connection.holder)!;
      list.splice(list.indexOf(connection), 1);
      if (list.length === 0) this.#byHolder.delete(connection.holder);
      this.#count(connection.holder, -1);
    }
    connection.holder = holder;
    if (holder === undefined) return;
    const list = this.#byHolder.get(holder) ?? [];
    list.push(connection);
    this.#byHolder.set(holder, list);
    this.#count(holder, 1);
  }

  #count(holder: Holder, change: number): void {
    this.#counts.add(holder, change);
    this.#shares.held.add(holder, change * CONNECTION_BYTES);
  }
}
