import { type Client, Deadline, StatusError, within } from "../../../client/core/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import { type Connection, checkingClient, operatorClient } from "./connection.ts";
import type { Ending } from "./ending.ts";
import type { Authenticator } from "./authenticator.ts";
import { PasswordCheck } from "./password-check.ts";
import { Principal } from "./principal.ts";
import { Secrets } from "./secrets.ts";
import { isRefusal, Sessions } from "./sessions.ts";

const DAY_MS = 24 * 3600_000;
const CODES = { countMax: 16, idleMs: DAY_MS, lifeMs: DAY_MS };
const SESSIONS = { countMax: 64, idleMs: 7 * DAY_MS, lifeMs: Infinity };
/**
 * A link must also work while the cluster is unreachable, so the sign-in waits only this long for
 * the password check.
 */
const SIGN_IN_WAIT_MS = 2000;

/**
 * The authenticator on loopback: whoever has a link from the terminal gets the operator's rights.
 */
export class LinkAuthenticator implements Authenticator {
  readonly isTeam = false;
  readonly #connection: Connection;
  readonly #codes = new Secrets<true>(CODES);
  /** Each session has a client of its own, so that its streams and downloads end with it. */
  readonly #sessions = new Sessions(SESSIONS, async ({ password }) => password?.run());
  readonly #checker: Client;

  private constructor(connection: Connection) {
    this.#connection = connection;
    this.#checker = checkingClient(connection);
  }

  /**
   * Rejects if the cluster refuses the operator's password. An unreachable cluster is no error,
   * since it may start later.
   */
  static async open(connection: Connection): Promise<LinkAuthenticator> {
    const client = operatorClient(connection);
    try {
      await client.authenticate();
    } catch (error) {
      if (!(error instanceof StatusError && error.isOutage)) throw error;
    } finally {
      client.close();
    }
    return new LinkAuthenticator(connection);
  }

  /** A code that opens one session. */
  newCode(): string {
    return this.#codes.add(true);
  }

  async signIn({ code }: Readonly<Record<string, unknown>>): Promise<string> {
    if (typeof code !== "string") throw new Problem(400, 'the body must have the text "code"');
    if (this.#codes.find(code) === undefined) {
      throw new Problem(401, "this link was used before, or is old");
    }
    this.#codes.end(code);
    const principal = this.#newOperator();
    try {
      const deadline = Deadline.in(SIGN_IN_WAIT_MS);
      await within(this.confirm(principal, { isWrite: true }), { deadline });
    } catch (error) {
      if (isRefusal(error)) {
        principal.close();
        throw this.refusal(principal, error.message);
      }
    }
    return this.#sessions.add(principal);
  }

  principalOf(token: string): Principal | undefined {
    return this.#sessions.find(token);
  }

  endingOf(token: string): Ending | undefined {
    return this.#sessions.endingOf(token);
  }

  /**
   * Checks the password before writes only. The check needs a leader, and reads must still work to
   * show a cluster that has none.
   */
  async confirm(principal: Principal, { isWrite }: { readonly isWrite: boolean }): Promise<void> {
    if (!isWrite) return;
    await principal.password?.run().catch((error: unknown) => {
      if (isRefusal(error)) this.#sessions.endOf(principal);
      throw error;
    });
  }

  signOut(token: string): void {
    this.#sessions.end(token);
  }

  /** The status is 403 because 401 would make the page ask for a new link, which would not help. */
  refusal(_principal: Principal, reason: string): Problem {
    const cause = /has users|user name is empty/.test(reason) ? "the cluster has users" : reason;
    return new Problem(403, `${cause}: start quordctl console with --user and a valid password`);
  }

  close(): void {
    this.#sessions.close();
    this.#checker.close();
  }

  #newOperator(): Principal {
    const connection = this.#connection;
    const { username, password, token } = connection.credentials ?? {};
    const hasPassword = username && password && !token;
    const check = hasPassword ? new PasswordCheck(this.#checker, username, password) : undefined;
    return new Principal(operatorClient(connection), username, connection, check);
  }
}
