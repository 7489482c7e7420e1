import { type Client, fetchPage } from "../../../client/core/index.ts";
import type { Connection } from "./connection.ts";

/** At the bound the oldest is closed. A cluster has far fewer members. */
const MEMBER_CLIENTS_MAX = 32;
const PAGE_MS = 5000;

/** Somebody who uses the console. Each call has exactly this person's rights. */
export class Person {
  /** Calls any member. */
  readonly client: Client;
  /** The name of the user, if the person has given one. */
  readonly name: string | undefined;
  readonly #connection: Connection;
  readonly #members = new Map<string, Client>();

  constructor(client: Client, name: string | undefined, connection: Connection) {
    this.client = client;
    this.name = name;
    this.#connection = connection;
  }

  /** Calls one member. The endpoint must be one of `client` or from the list of members. */
  at(endpoint: string): Client {
    if (this.client.isClosed) return this.client;
    const client = this.#members.get(endpoint) ?? this.client.fork({ endpoints: [endpoint] });
    this.#members.set(endpoint, client);
    if (this.#members.size > MEMBER_CLIENTS_MAX) {
      const [oldest] = this.#members;
      this.#members.delete(oldest![0]);
      oldest![1].close();
    }
    return client;
  }

  /**
   * A page of a member, such as `/metrics`. A member asks for no user there, so in a team's console
   * the caller first has to make a call that needs the role root.
   */
  page(endpoint: string, path: string): Promise<string> {
    return fetchPage(endpoint, path, { tls: this.#connection.tls?.(), timeoutMs: PAGE_MS });
  }

  /** Ends the person's calls and streams. */
  close(): void {
    for (const client of [this.client, ...this.#members.values()]) client.close();
  }
}
