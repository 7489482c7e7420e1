import { every, type Timer } from "../../../common/timers/index.ts";
import { StatusError } from "../../../client/core/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import { type Connection, operatorClient } from "./connection.ts";
import type { Door } from "./door.ts";
import { Person } from "./person.ts";
import { Secrets } from "./secrets.ts";

const DAY_MS = 24 * 3600_000;
const CODES = { countMax: 16, idleMs: DAY_MS, lifeMs: DAY_MS };
const SESSIONS = { countMax: 64, idleMs: 7 * DAY_MS, lifeMs: Infinity };
/** The events of a session whose time is over end at this interval. */
const SWEEP_MS = 60_000;

/** The door on loopback: whoever has a link from the terminal gets the operator's rights. */
export class LinkDoor implements Door {
  readonly isTeam = false;
  readonly #connection: Connection;
  readonly #codes = new Secrets<true>(CODES);
  /** Each session has a client of its own, so that its streams and downloads end with it. */
  readonly #sessions = new Secrets<Person>({ ...SESSIONS, onEnd: (person) => person.close() });
  readonly #timer: Timer;

  private constructor(connection: Connection) {
    this.#connection = connection;
    this.#timer = every(SWEEP_MS, () => this.#sessions.sweep()).unref();
  }

  /** Rejects if the cluster refuses the operator's password. A cluster that is away may come. */
  static async open(connection: Connection): Promise<LinkDoor> {
    const client = operatorClient(connection);
    try {
      await client.authenticate();
    } catch (error) {
      if (!(error instanceof StatusError && error.isOutage)) throw error;
    } finally {
      client.close();
    }
    return new LinkDoor(connection);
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
    const connection = this.#connection;
    const name = connection.credentials?.username;
    return this.#sessions.add(new Person(operatorClient(connection), name, connection));
  }

  personOf(token: string): Person | undefined {
    return this.#sessions.find(token);
  }

  /** The operator may do whatever the cluster lets quordctl do. */
  async confirm(): Promise<void> {}

  signOut(token: string): void {
    this.#sessions.end(token);
  }

  /** Not 401, which tells the page that its session has ended: a new link would not help. */
  refusal(_person: Person, reason: string): Problem {
    const cause = /has users|user name is empty/.test(reason) ? "the cluster has users" : reason;
    return new Problem(403, `${cause}: start quordctl console with --user and a valid password`);
  }

  close(): void {
    this.#timer.stop();
    this.#sessions.sweep(() => true);
  }
}
