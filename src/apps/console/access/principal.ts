import type { Client, ClientTls } from "../../../client/core/index.ts";
import { Survey } from "../../../client/doctor/index.ts";
import type { Connection } from "./connection.ts";
import type { PasswordCheck } from "./password-check.ts";

/** A silent member holds up the view Cluster for so long. */
const MEMBER_TIMEOUT_MS = 5000;

/** Somebody who uses the console. Each call has exactly this person's rights. */
export class Principal {
  /** Calls any member. */
  readonly client: Client;
  /** Asks each member by itself. It opens its connections when it is first used. */
  readonly survey: Survey;
  /** The name of the user, if the person has given one. */
  readonly name: string | undefined;
  /** Undefined if the person has given no password. */
  readonly password: PasswordCheck | undefined;
  readonly #connection: Connection;

  constructor(
    client: Client,
    name: string | undefined,
    connection: Connection,
    password?: PasswordCheck,
  ) {
    this.client = client;
    this.survey = new Survey(client, {
      patienceMs: MEMBER_TIMEOUT_MS,
      tls: connection.tls?.current(),
    });
    this.name = name;
    this.password = password;
    this.#connection = connection;
  }

  /**
   * For a page of a member, such as `/metrics`. A member asks for no user there, so in a team's
   * console the caller first has to make a call that needs the role root.
   */
  async tls(): Promise<ClientTls | undefined> {
    return this.#connection.tls?.fresh();
  }

  /** Ends the person's calls and streams. */
  close(): void {
    this.client.close();
  }
}
