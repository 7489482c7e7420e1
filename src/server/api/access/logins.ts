import { bytesToBase64, bytesToText, textToBytes } from "../../../common/base/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  type ErrorName,
  type Failure,
  fail,
  PASSWORD_BYTES_MAX,
  REQUEST,
} from "../../../wire/proto/index.ts";
import { errorText, type BasicLogger, type Member } from "../../../consensus/member/index.ts";
import { FairQueue, type Requester } from "../load/fair-queue.ts";
import type { LoginStorms } from "../shares/login-storms.ts";
import type { CredentialsPort } from "./ports.ts";

/** Characters of a user's name that the log shows: anybody may send a name of a megabyte. */
const LOGGED_NAME_MAX = 256;

/** All work with passwords. A password goes from here to `PasswordPort`, and nowhere else. */
export class Logins {
  readonly #member: Member;
  readonly #credentials: CredentialsPort;
  readonly #logger: BasicLogger;
  /**
   * The checks for one user run in turn. So equal checks cost one bcrypt, since the later ones find
   * its result in the cache, and more threads do not speed up the guessing of a user's password.
   */
  readonly #hashing: FairQueue;
  /**
   * Signing uses the thread pool that also writes the log, so only one token is signed at a time.
   */
  readonly #signing: FairQueue;
  readonly #storms: LoginStorms;

  constructor(
    member: Member,
    credentials: CredentialsPort,
    logger: BasicLogger,
    storms: LoginStorms,
  ) {
    this.#member = member;
    this.#credentials = credentials;
    this.#logger = logger;
    this.#hashing = new FairQueue(member, credentials.passwords.width);
    this.#signing = new FairQueue(member);
    this.#storms = storms;
  }

  /** Whether this member has no tokens, so that only certificates name users. */
  get areOff(): boolean {
    const { tokens } = this.#credentials;
    return tokens.kind === "signed" && tokens.isOff === true;
  }

  /**
   * Hashes a password for the field `hashedPassword` of a log entry: the bcrypt text in base64.
   * Resolves to a failure if the password is too long, or the hashing is refused.
   */
  async hash(password: string, call: Requester): Promise<string | Failure> {
    if (textToBytes(password).length > PASSWORD_BYTES_MAX) return fail("passwordTooLong");
    const hash = await this.#hashing.run(call, () => this.#credentials.passwords.hash(password));
    return typeof hash === "string" ? bytesToBase64(textToBytes(hash)) : hash;
  }

  /** Resolves to a new token if the password is right. */
  logIn({ name, password }: api.AuthenticateRequest, call: Requester): Promise<string | Failure> {
    // Copies the start of the password. The queue must not keep a megabyte alive, as a mere slice
    // of the string would.
    const beginning = bytesToText(textToBytes(password.slice(0, PASSWORD_BYTES_MAX + 1)));
    return this.#storms.attempt(name, call.caller, () => this.#logIn(name, beginning, call));
  }

  async #logIn(name: string, password: string, call: Requester): Promise<string | Failure> {
    const { auth } = this.#member.state;
    const { tokens } = this.#credentials;
    for (;;) {
      const hash = (await this.#member.caughtUp()) ?? (await this.#check(name, password, call));
      if ("code" in hash) return hash;
      const token = await this.#propose(name, tokens.kind === "simple" ? tokens.letters() : "");
      if (typeof token !== "string") return token;
      // If the password was changed meanwhile, the token is discarded and the log-in begins again.
      if (!auth.signsIn(name, hash)) continue;
      if (tokens.kind === "simple") return token;
      const identity = { user: name, authRevision: auth.revision };
      return this.#signing.run(call, () => tokens.sign(identity), name);
    }
  }

  /** Checks a password, and resolves to the stored hash that it matches, or to the failure. */
  async #check(name: string, password: string, call: Requester): Promise<Uint8Array | Failure> {
    const { isEnabled, users } = this.#member.state.auth;
    if (!isEnabled) return fail("authNotEnabled");
    const user = users.get(name);
    if (user === undefined) return this.#refuse(name, "authFailed", call);
    if (user.options?.noPassword) return this.#refuse(name, "passwordNotUsed", call);
    if (isEmptyToBcrypt(password)) {
      // The second error tells `quordctl apply` that it has removed the password already.
      return this.#refuse(name, user.password.length > 0 ? "authFailed" : "passwordNotUsed", call);
    }
    const matches = await this.#hashing.run(
      call,
      () => this.#credentials.passwords.matches(password, bytesToText(user.password)),
      name,
    );
    if (matches === false) return this.#refuse(name, "authFailed", call);
    return matches === true ? user.password : matches;
  }

  #refuse(name: string, error: ErrorName, { caller }: Requester): Failure {
    this.#logger.warn("invalid authentication was requested", {
      user: name.slice(0, LOGGED_NAME_MAX),
      error: errorText(error),
      remote: caller.address,
    });
    return fail(error);
  }

  /**
   * Proposes the log-in, and resolves to the simple token that its entry makes; to "" if
   * `simpleToken` is empty.
   */
  #propose(name: string, simpleToken: string): Promise<string | Failure> {
    const { promise, resolve } = Promise.withResolvers<string | Failure>();
    const request = encodeMessage(api.InternalAuthenticateRequest, { name, simpleToken });
    this.#member.propose(REQUEST.authenticate, request, {
      fail: resolve,
      settle: ({ error, message }) =>
        resolve(error ? fail(error) : decodeMessage(api.AuthenticateResponse, message!).token),
    });
    return promise;
  }
}

/**
 * etcd lets a user log in with an empty password, which its Go client never sends. bcrypt repeats a
 * password with a NUL after it up to 72 bytes, so a password of NULs has the same hash.
 */
function isEmptyToBcrypt(password: string): boolean {
  return /^\0*$/.test(password.slice(0, PASSWORD_BYTES_MAX));
}
