import { SerialQueue } from "../../../common/base/index.ts";
import {
  AUTHENTICATE,
  auth,
  type CallContext,
  type Client,
  Deadline,
  kv,
  StatusError,
} from "../../../client/core/index.ts";
import { CODE, type ErrorName } from "../../../wire/proto/index.ts";

const CALL_MS = 10_000;
/**
 * The errors by which etcd before 3.7 refuses the authentication status to anybody but root. A
 * certificate may also name no user at all.
 */
const NOT_ROOT = ["permissionDenied", "userEmpty", "userNotFound"] as const;
/** A read that returns no key. Its answer only shows whether the member still accepts the token. */
const PROBE = { key: Uint8Array.of(0), countOnly: true };

const REVOKED = new StatusError(
  CODE.unauthenticated,
  "the password was reset, or the user was deleted",
);

export interface AuthStatus {
  readonly enabled: boolean;
  /** Counts the changes of users and roles. etcd before 3.7 reports it only to root. */
  readonly authRevision?: number;
}

/**
 * Finds out whether the password of a sign-in is still valid. A working token does not prove that:
 * a JWT is accepted for administration and watches until it expires. So the password is tried again
 * after each change of users or roles.
 */
export class PasswordCheck {
  /** The revision of users and roles that was read before the password was last accepted. */
  authRevision: number | undefined;
  readonly #client: Client;
  readonly #user: { readonly name: string; readonly password: string };
  /** The check holds its own token, because a `Client` would silently replace a refused one. */
  #token: string | undefined;
  /** Whether some member has withheld the revision from this user, as etcd before 3.7 does. */
  #wasWithheld = false;
  readonly #queue = new SerialQueue();
  #next: Promise<boolean> | undefined;

  /** `client` must have no user of its own. */
  constructor(client: Client, name: string, password: string) {
    this.#client = client;
    this.#user = { name, password };
  }

  /**
   * Resolves with true if the password is valid, and with false if authentication is off. Rejects
   * with `StatusError`. A check that is already running may have missed a change, so callers wait
   * for the next check, which they share.
   */
  run(): Promise<boolean> {
    return (this.#next ??= this.#queue.run(() => {
      this.#next = undefined;
      return this.#check({ deadline: Deadline.in(CALL_MS), requireLeader: true });
    }));
  }

  async #check(context: CallContext): Promise<boolean> {
    try {
      if (await this.#verify(context)) return true;
    } catch (error) {
      if (!isAny(error, "authNotEnabled")) throw error;
    }
    this.#token = this.authRevision = undefined;
    return false;
  }

  async #verify(context: CallContext): Promise<boolean> {
    this.#token ??= await this.#signIn(context);
    const { enabled, authRevision } = await this.#status(context);
    if (!enabled) return false;
    const isChanged =
      authRevision === undefined ? await this.#isOld(context) : authRevision !== this.authRevision;
    if (isChanged) {
      const token = await this.#signIn(context);
      // A simple token is kept, because its revocation reveals a new password. It is tried again,
      // since the change may have come between the member's check of the token and its answer.
      if (isJwt(token)) this.#token = token;
      else await this.#status(context);
    }
    this.authRevision = authRevision;
    this.#wasWithheld ||= authRevision === undefined;
    return true;
  }

  /**
   * Reads the authentication status. Logs in again if the token has expired, or if a member has
   * lost it in a restart.
   */
  async #status(context: CallContext): Promise<AuthStatus> {
    try {
      return await authStatus(this.#client, this.#withToken(context));
    } catch (error) {
      if (!isAny(error, "invalidAuthToken", "authOldRevision")) throw error;
      const mayBeRevoked = isAny(error, "invalidAuthToken") && !isJwt(this.#token!);
      const token = await this.#signIn(context);
      const status = await authStatus(this.#client, { ...context, metadata: { token } });
      // Members revoke a user's simple tokens when the password is set, even to the same value. The
      // new login then succeeds, but the session must still end. The revoked token is kept, so
      // that checks which are already queued fail, too.
      if (mayBeRevoked && this.#showsChange(status)) throw REVOKED;
      this.#token = token;
      return status;
    }
  }

  /** A revision that is withheld for the first time shows that the user has lost the role root. */
  #showsChange({ authRevision }: AuthStatus): boolean {
    if (this.authRevision === undefined) return false;
    return authRevision === undefined ? !this.#wasWithheld : authRevision !== this.authRevision;
  }

  /**
   * Whether users or roles have changed since the token was issued. All versions of etcd refuse a
   * read of keys with a JWT from before such a change.
   */
  async #isOld(context: CallContext): Promise<boolean> {
    try {
      await this.#client.call(kv.range, PROBE, this.#withToken(context));
    } catch (error) {
      if (isAny(error, "authOldRevision", "invalidAuthToken")) return true;
      if (!isAny(error, "permissionDenied")) throw error;
    }
    return false;
  }

  async #signIn(context: CallContext): Promise<string> {
    return (await this.#client.call(AUTHENTICATE, this.#user, context)).token;
  }

  #withToken(context: CallContext): CallContext {
    return { ...context, metadata: { token: this.#token! } };
  }
}

/** Rejects with `StatusError`, also if the token is refused. */
export async function authStatus(
  client: Client,
  context: CallContext = { deadline: Deadline.in(CALL_MS) },
): Promise<AuthStatus> {
  try {
    return await client.call({ ...auth.status, retry: "repeatable" }, {}, context);
  } catch (error) {
    if (isAny(error, ...NOT_ROOT)) return { enabled: true };
    throw error;
  }
}

const isJwt = (token: string): boolean => token.split(".").length === 3;

const isAny = (error: unknown, ...names: readonly ErrorName[]): boolean =>
  error instanceof StatusError && names.some((name) => error.is(name));
