import { auth, Deadline, StatusError } from "../../../client/core/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import { type Connection, userClient } from "./connection.ts";
import type { Door } from "./door.ts";
import { Person } from "./person.ts";
import { Secrets } from "./secrets.ts";

export class TeamDoor implements Door {
  readonly isTeam = true;
  readonly #connection: Connection;
  readonly #sessions = new Secrets<Person>({
    countMax: 256,
    idleMs: 3600_000,
    lifeMs: 12 * 3600_000,
    onEnd: (person) => person.close(),
  });

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async signIn({ name, password }: Readonly<Record<string, unknown>>): Promise<string> {
    if (typeof name !== "string" || typeof password !== "string") {
      throw new Problem(400, 'the body must have the texts "name" and "password"');
    }
    const client = userClient(this.#connection, name, password);
    try {
      await client.call(auth.userGet, { name }, { deadline: Deadline.in(10_000) });
    } catch (error) {
      client.close();
      if (!(error instanceof StatusError) || error.isOutage) throw error;
      throw new Problem(401, "the name or the password is wrong");
    }
    return this.#sessions.add(new Person(client, name, this.#connection));
  }

  personOf(token: string): Person | undefined {
    return this.#sessions.find(token);
  }

  /** The operator may do whatever the cluster lets quordctl do. */
  async confirm(): Promise<void> {}

  signOut(token: string): void {
    this.#sessions.end(token);
  }

  refusal(person: Person, reason: string): Problem {
    this.#sessions.sweep((other) => other === person);
    return new Problem(401, `${reason}: sign in again`);
  }

  close(): void {
    this.#sessions.sweep(() => true);
  }
}
