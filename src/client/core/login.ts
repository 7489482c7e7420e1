import { fail } from "../../wire/proto/index.ts";
import { StatusError } from "./calls/connection.ts";

export interface Credentials {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** A token that stands for the user, instead of name and password. It is never renewed. */
  readonly token?: string | undefined;
  /** If set, the other fields are ignored. It is called at each sign-in, for a user or a token. */
  readonly askCredentials?: (() => Promise<User | string>) | undefined;
}

interface User {
  readonly name: string;
  readonly password: string;
}

/**
 * If `askCredentials` replaces a refused token, and the new token is also refused within this time,
 * the new one counts as wrong rather than expired. The call is then not retried.
 */
const NEW_TOKEN_MS = 1_000;

/** Members send these errors before they do any work, so the call can always be repeated. */
const STALE = (["userEmpty", "invalidAuthToken", "authOldRevision"] as const).map(
  (name) => fail(name).message,
);

/** Whether a member has refused a call, or a watch, because its token is missing or too old. */
export function isStaleToken(message: string): boolean {
  return STALE.some((text) => message.endsWith(text));
}

/**
 * Whether a sign-in may help after this refusal. `token` was sent with the call. An empty one dates
 * from before authentication was turned on, and a member then judges the certificate instead.
 */
export function needsSignIn(message: string, token: string | undefined): boolean {
  const isDenied = message.endsWith(fail("permissionDenied").message);
  return isStaleToken(message) || (token === "" && isDenied);
}

type Authenticate = (user: User) => Promise<{ token: string }>;

/** The token of a client's user. Calls that need a new token at the same time share one sign-in. */
export class Login {
  /**
   * The token is undefined while a sign-in is needed: before the first one succeeds, and again
   * after `expire` has dropped it. It is empty if calls are sent without a token.
   */
  token: string | undefined;
  /** The error of `askCredentials`, until it succeeds again. */
  askFailure: unknown;
  readonly #ask: Credentials["askCredentials"];
  #signingIn: Promise<void> | undefined;
  /** The last token from `askCredentials`. */
  #given: { readonly token: string; readonly newUntil: number } | undefined;

  constructor({ username = "", password = "", token = "", askCredentials }: Credentials) {
    const hasUser = token === "" && username !== "" && password !== "";
    this.#ask =
      askCredentials ?? (hasUser ? async () => ({ name: username, password }) : undefined);
    this.token = this.#ask === undefined ? token : undefined;
  }

  /** Resolves when there is a `token`. Rejects with the error of `authenticate`. */
  async signIn(authenticate: Authenticate): Promise<void> {
    if (this.token !== undefined) return;
    this.#signingIn ??= this.#fetch(authenticate).finally(() => (this.#signingIn = undefined));
    await this.#signingIn;
  }

  /**
   * Drops the token if it is still the `refused` one. Returns whether a retry is worthwhile: false
   * if the token is fixed (it is then kept), or if `askCredentials` has only just supplied it as a
   * replacement.
   */
  expire(refused: string | undefined): boolean {
    if (this.#ask === undefined) return false;
    if (this.token === refused) this.token = undefined;
    const given = this.#given;
    return given === undefined || given.token !== refused || performance.now() > given.newUntil;
  }

  async #fetch(authenticate: Authenticate): Promise<void> {
    const credentials = await this.#ask!().catch((error: unknown) => {
      this.askFailure = error;
      throw error;
    });
    this.askFailure = undefined;
    if (typeof credentials === "string") {
      const newUntil = this.#given === undefined ? 0 : performance.now() + NEW_TOKEN_MS;
      this.#given = { token: credentials, newUntil };
      this.token = credentials;
      return;
    }
    try {
      this.token = (await authenticate(credentials)).token;
    } catch (error) {
      if (!(error instanceof StatusError) || !error.is("authNotEnabled")) throw error;
      this.token = "";
    }
  }
}
