import { every, type Timer } from "../../../common/timers/index.ts";
import { auth, type Client, Deadline, StatusError } from "../../../client/core/index.ts";
import { Problem, problemOf } from "../../../server/http-api/index.ts";
import { type Connection, NO_USERS, operatorClient, userClient } from "./connection.ts";
import type { Door } from "./door.ts";
import { Guesses, networkOf } from "./guesses.ts";
import { Person } from "./person.ts";
import { Secrets } from "./secrets.ts";

const HOUR_MS = 3600_000;
const SESSIONS = { countMax: 256, idleMs: 2 * HOUR_MS, lifeMs: 12 * HOUR_MS };
/** So one user cannot push out the sessions of all others. */
const SESSIONS_OF_USER_MAX = 16;
const SIGN_INS_MAX = 32;
const OF_NETWORK = { burst: 10, intervalMs: 30_000 };
/** Against many machines at once. One machine alone cannot use it up, and so locks nobody out. */
const OF_NAME = { burst: 20, intervalMs: 5000 };
/** A stream of events is one request, so its person is confirmed again at this interval. */
const RECHECK_MS = 10_000;
const CALL_MS = 10_000;
/** etcd before 3.7 tells only root that it has users. A certificate may name no user at all. */
const NOT_ROOT = ["permissionDenied", "userEmpty", "userNotFound"] as const;

/** The door of a team: each person signs in as a user of the cluster, and has only those rights. */
export class TeamDoor implements Door {
  readonly isTeam = true;
  readonly #connection: Connection;
  readonly #sessions = new Secrets<Person>({ ...SESSIONS, onEnd: (person) => person.close() });
  readonly #byNetwork = new Guesses(OF_NETWORK);
  readonly #byName = new Guesses(OF_NAME);
  readonly #timer: Timer;
  #signingIn = 0;

  private constructor(connection: Connection) {
    this.#connection = connection;
    this.#timer = every(RECHECK_MS, () => this.#recheck()).unref();
  }

  /** Rejects with the reason unless the cluster answers, and has users. */
  static async open(connection: Connection): Promise<TeamDoor> {
    const client = operatorClient({ ...connection, credentials: {} });
    try {
      if (await hasUsers(client)) return new TeamDoor(connection);
    } finally {
      client.close();
    }
    throw new Error("a team's console needs a cluster with users: see quordctl auth enable");
  }

  async signIn({ name, password }: Readonly<Record<string, unknown>>, peer: string) {
    if (!isText(name) || !isText(password)) {
      throw new Problem(400, 'the body must have the texts "name" and "password"');
    }
    const person = await this.#limited(networkOf(peer), name, () => this.#verify(name, password));
    const others = this.#sessions.values.filter((other) => other.name === name);
    if (others.length >= SESSIONS_OF_USER_MAX) this.#end(others[0]!);
    return this.#sessions.add(person);
  }

  personOf(token: string): Person | undefined {
    return this.#sessions.find(token);
  }

  /**
   * A cluster whose users are turned off ignores tokens, and lets in whoever has a certificate.
   * That would be everybody at this console. So each request asks first.
   */
  async confirm({ client }: Person): Promise<void> {
    if (!(await hasUsers(client))) throw NO_USERS;
  }

  signOut(token: string): void {
    this.#sessions.end(token);
  }

  refusal(person: Person, reason: string): Problem {
    this.#end(person);
    return new Problem(401, `the session has ended (${reason}): sign in again`);
  }

  close(): void {
    this.#timer.stop();
    this.#sessions.sweep(() => true);
  }

  /** Runs `verify` if the allowances have room. Only a wrong password uses them up. */
  async #limited(network: string, name: string, verify: () => Promise<Person | undefined>) {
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
      const person = await verify();
      isWrong = person === undefined;
      if (person !== undefined) return person;
      throw new Problem(401, "the name or the password is wrong");
    } finally {
      this.#signingIn--;
      if (!isWrong) this.#byNetwork.pardon(network);
      if (!isWrong) this.#byName.pardon(name);
    }
  }

  /** Undefined if the cluster refuses the name or the password. */
  async #verify(name: string, password: string): Promise<Person | undefined> {
    const person = new Person(userClient(this.#connection, name, password), name, this.#connection);
    try {
      await person.client.authenticate(Deadline.in(CALL_MS));
      await this.confirm(person);
      return person;
    } catch (error) {
      person.close();
      if (error === NO_USERS) throw new Problem(403, `${NO_USERS.message}, so nobody can sign in`);
      if (!(error instanceof StatusError)) throw error;
      if (isRefusal(error)) return undefined;
      // The cause would tell a stranger where the members are.
      throw new Problem(503, "the cluster does not answer: try again");
    }
  }

  #recheck(): void {
    this.#sessions.sweep();
    for (const person of this.#sessions.values) {
      this.confirm(person).catch((error: unknown) => isRefusal(error) && this.#end(person));
    }
  }

  #end(person: Person): void {
    this.#sessions.sweep((other) => other === person);
  }
}

/** The call also fails if the client's token is refused, and its password does not replace it. */
export async function hasUsers(client: Client): Promise<boolean> {
  const status = { ...auth.status, retry: "repeatable" } as const;
  try {
    return (await client.call(status, {}, { deadline: Deadline.in(CALL_MS) })).enabled;
  } catch (error) {
    if (error instanceof StatusError && NOT_ROOT.some((name) => error.is(name))) return true;
    throw error;
  }
}

const isRefusal = (error: unknown): boolean =>
  error instanceof StatusError && problemOf(error).status === 401;

const isText = (value: unknown): value is string =>
  typeof value === "string" && value.isWellFormed();
