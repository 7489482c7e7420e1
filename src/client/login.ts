import { fail } from "../proto/index.ts";
import { StatusError } from "./connection.ts";

export interface Credentials {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** A token that stands for the user, instead of name and password. It is never renewed. */
  readonly token?: string | undefined;
}

/** Members send these errors before they do any work, so the call can always be repeated. */
const STALE = (["userEmpty", "invalidAuthToken", "authOldRevision"] as const).map(
  (name) => fail(name).message,
);

/** Whether a member has refused a call, or a watch, because its token is missing or too old. */
export function isStaleToken(message: string): boolean {
  return STALE.some((text) => message.endsWith(text));
}

type Authenticate = (user: { name: string; password: string }) => Promise<{ token: string }>;

/** The token of a client's user. Calls that need a new token at the same time share one sign-in. */
export class Login {
  /** Undefined until the first sign-in has ended; empty if calls need no token. */
  token: string | undefined;
  readonly #user: { name: string; password: string } | undefined;
  #signingIn: Promise<void> | undefined;

  constructor({ username = "", password = "", token = "" }: Credentials) {
    const hasUser = token === "" && username !== "" && password !== "";
    this.#user = hasUser ? { name: username, password } : undefined;
    this.token = hasUser ? undefined : token;
  }

  /** Resolves when there is a `token`. Rejects with the error of `authenticate`. */
  async signIn(authenticate: Authenticate): Promise<void> {
    if (this.token !== undefined) return;
    this.#signingIn ??= this.#fetch(authenticate).finally(() => (this.#signingIn = undefined));
    await this.#signingIn;
  }

  /** Drops a token that a member has refused. Returns whether a sign-in can replace it. */
  expire(refused: string | undefined): boolean {
    if (this.#user === undefined) return false;
    if (this.token === refused) this.token = undefined;
    return true;
  }

  async #fetch(authenticate: Authenticate): Promise<void> {
    try {
      this.token = (await authenticate(this.#user!)).token;
    } catch (error) {
      if (!(error instanceof StatusError) || !error.is("authNotEnabled")) throw error;
      this.token = "";
    }
  }
}
