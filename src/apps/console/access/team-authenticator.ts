import { readableText } from "../../../common/base/index.ts";
import { type Client, StatusError } from "../../../client/core/index.ts";
import { waitsInBrief } from "../../../client/doctor/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import {
  type Connection,
  checkingClient,
  NO_USERS,
  readSituations,
  standbyFindings,
  userClient,
} from "./connection.ts";
import type { Ending } from "./ending.ts";
import type { Authenticator } from "./authenticator.ts";
import { LoginThrottle, networkOf } from "./login-throttle.ts";
import { authStatus, PasswordCheck } from "./password-check.ts";
import { Principal } from "./principal.ts";
import { isRefusal, Sessions } from "./sessions.ts";

const HOUR_MS = 3600_000;
const SESSIONS = { countMax: 256, idleMs: 2 * HOUR_MS, lifeMs: 12 * HOUR_MS };
/** Keeps one user from evicting the sessions of all others. */
const SESSIONS_OF_USER_MAX = 16;
const SIGN_INS_MAX = 32;
const OF_NETWORK = { burst: 10, intervalMs: 30_000 };
/**
 * The limit per user name, against guesses from many machines at once. `OF_NETWORK` is stricter, so
 * one machine alone cannot use this limit up and lock a user out.
 */
const OF_NAME = { burst: 20, intervalMs: 5000 };

/**
 * The authenticator for a team: each person signs in as a user of the cluster, and has only that
 * user's rights.
 */
export class TeamAuthenticator implements Authenticator {
  readonly isTeam = true;
  readonly #connection: Connection;
  readonly #checker: Client;
  readonly #sessions = new Sessions(SESSIONS, (principal) => this.confirm(principal));
  readonly #byNetwork = new LoginThrottle(OF_NETWORK);
  readonly #byName = new LoginThrottle(OF_NAME);
  #signingIn = 0;

  private constructor(connection: Connection, checker: Client) {
    this.#connection = connection;
    this.#checker = checker;
  }

  /** Rejects with the reason unless the cluster answers, and has users. */
  static async open(connection: Connection): Promise<TeamAuthenticator> {
    const checker = checkingClient(connection);
    try {
      if ((await authStatus(checker)).enabled) return new TeamAuthenticator(connection, checker);
      throw new Error("a team's console needs a cluster with users: see quordctl auth enable");
    } catch (error) {
      checker.close();
      throw error instanceof StatusError && error.isOutage
        ? await withWaits(error, connection)
        : error;
    }
  }

  async signIn({ name, password }: Readonly<Record<string, unknown>>, peer: string) {
    if (!isText(name) || !isText(password)) {
      throw new Problem(400, 'the body must have the strings "name" and "password"');
    }
    const principal = await this.#limited(networkOf(peer), name, () =>
      this.#verify(name, password),
    );
    const others = this.#sessions.values.filter((other) => other.name === name);
    if (others.length >= SESSIONS_OF_USER_MAX) this.#sessions.endOf(others[0]!, "evicted");
    return this.#sessions.add(principal);
  }

  principalOf(token: string): Principal | undefined {
    return this.#sessions.find(token);
  }

  endingOf(token: string): Ending | undefined {
    return this.#sessions.endingOf(token);
  }

  /**
   * Called before each request, reads too. With authentication off, a cluster ignores tokens and
   * admits whoever has a certificate, which would give full rights to everybody at this console.
   */
  async confirm({ password }: Principal): Promise<void> {
    if (!(await password!.run())) throw NO_USERS;
  }

  signOut(token: string): void {
    this.#sessions.end(token);
  }

  refusal(principal: Principal, reason: string): Problem {
    this.#sessions.endOf(principal);
    return new Problem(401, `the session has ended (${reason}): sign in again`);
  }

  close(): void {
    this.#sessions.close();
    this.#checker.close();
  }

  /**
   * Runs `verify` unless a throttle forbids it. Only a wrong password counts against the throttles.
   */
  async #limited(network: string, name: string, verify: () => Promise<Principal | undefined>) {
    const waitMs = Math.max(this.#byNetwork.waitMs(network), this.#byName.waitMs(name));
    if (waitMs > 0 || this.#signingIn >= SIGN_INS_MAX) {
      const seconds = Math.max(1, Math.ceil(waitMs / 1000));
      const fields = { "Retry-After": String(seconds) };
      throw new Problem(429, `too many attempts to sign in: try again in ${seconds} s`, fields);
    }
    this.#byNetwork.count(network);
    this.#byName.count(name);
    this.#signingIn++;
    let isWrong = false;
    try {
      const principal = await verify();
      isWrong = principal === undefined;
      if (principal !== undefined) return principal;
      throw new Problem(401, "the name or the password is wrong");
    } finally {
      this.#signingIn--;
      if (!isWrong) this.#byNetwork.refund(network);
      if (!isWrong) this.#byName.refund(name);
    }
  }

  /** Undefined if the cluster refuses the name or the password. */
  async #verify(name: string, password: string): Promise<Principal | undefined> {
    const client = userClient(this.#connection, name, password);
    const check = new PasswordCheck(this.#checker, name, password);
    const principal = new Principal(client, name, this.#connection, check);
    try {
      await this.confirm(principal);
      return principal;
    } catch (error) {
      principal.close();
      if (error === NO_USERS) throw new Problem(403, `${NO_USERS.message}, so nobody can sign in`);
      if (!(error instanceof StatusError)) throw error;
      if (isRefusal(error)) return undefined;
      // The real error is withheld, since it would reveal the members' addresses before a sign-in.
      const what = waitsInBrief(await readSituations(this.#connection));
      const next = what ? `its members wait ${what}; quordctl doctor says more` : "try again";
      throw new Problem(503, `the cluster does not answer: ${next}`);
    }
  }
}

/** For the operator's terminal: why the members do not serve, or `error` if none of them says. */
async function withWaits(error: Error, connection: Connection): Promise<Error> {
  const lines = (await standbyFindings(connection)).map(({ title, detail, next }) =>
    readableText(`${title}. ${detail} Next: ${next}`),
  );
  if (lines.length === 0) return error;
  return new Error(["a team's console needs a cluster that answers", ...lines].join("\n"));
}

const isText = (value: unknown): value is string =>
  typeof value === "string" && value.isWellFormed();
