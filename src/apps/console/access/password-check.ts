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
/** etcd before 3.7 tells only root that it has users. A certificate may name no user at all. */
const NOT_ROOT = ["permissionDenied", "userEmpty", "userNotFound"] as const;
/** No key is read: the answer only shows whether the member still takes the token. */
const PROBE = { key: Uint8Array.of(0), countOnly: true };

const REVOKED = new StatusError(
  CODE.unauthenticated,
  "the password was set anew, or the user was deleted",
);

export interface AuthStatus {
  readonly enabled: boolean;
  /** Counts the changes of users and roles. etcd before 3.7 tells it only to root. */
  readonly authRevision?: number;
}

/**
 * Finds out whether the password of a sign-in still holds. A token cannot show that, because a JWT
 * may administer and watch until it expires. So the password is tried again after each change of
 * users or roles.
 */
export class PasswordCheck {
  /** The revision of users and roles that was read before the password was last accepted. */
  authRevision: number | undefined;
  readonly #client: Client;
  readonly #user: { readonly name: string; readonly password: string };
  /** The check's own token, which no client replaces unnoticed. */
  #token: string | undefined;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  /** `client` must have no user of its own. */
  constructor(client: Client, name: string, password: string) {
    this.#client = client;
    this.#user = { name, password };
  }

  /**
   * Resolves with true if the password holds, and with false if the cluster's users are turned off.
   * Rejects with `StatusError`. A check that is under way may have missed a change, so callers
   * share the one that follows it.
   */
  run(): Promise<boolean> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#running.then(() => {
      this.#next = undefined;
      return this.#check({ deadline: Deadline.in(CALL_MS), requireLeader: true });
    });
    this.#running = this.#next.catch(() => {});
    return this.#next;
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
    if (this.#token === undefined) await this.#signIn(context);
    const { enabled, authRevision } = await this.#status(context);
    if (!enabled) return false;
    const isChanged =
      authRevision === undefined ? await this.#isOld(context) : authRevision !== this.authRevision;
    if (isChanged) await this.#signIn(context);
    this.authRevision = authRevision;
    return true;
  }

  /** Replaces a token that has expired, or that a member has lost at its restart. */
  async #status(context: CallContext): Promise<AuthStatus> {
    try {
      return await authStatus(this.#client, this.#withToken(context));
    } catch (error) {
      if (!isAny(error, "invalidAuthToken", "authOldRevision")) throw error;
      const mayBeRevoked = isAny(error, "invalidAuthToken") && !isJwt(this.#token!);
      await this.#signIn(context);
      const status = await authStatus(this.#client, this.#withToken(context));
      // Members revoke the simple tokens of a user also if the new password equals the old one.
      const before = this.authRevision ?? status.authRevision;
      if (mayBeRevoked && (status.authRevision ?? before) !== before) throw REVOKED;
      return status;
    }
  }

  /** All versions of etcd refuse keys to a JWT from before the last change of users or roles. */
  async #isOld(context: CallContext): Promise<boolean> {
    try {
      await this.#client.call(kv.range, PROBE, this.#withToken(context));
    } catch (error) {
      if (isAny(error, "authOldRevision", "invalidAuthToken")) return true;
      if (!isAny(error, "permissionDenied")) throw error;
    }
    return false;
  }

  async #signIn(context: CallContext): Promise<void> {
    this.#token = (await this.#client.call(AUTHENTICATE, this.#user, context)).token;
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
