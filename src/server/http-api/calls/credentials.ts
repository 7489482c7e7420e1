import { isUtf8 } from "node:buffer";
import { hash, randomBytes } from "node:crypto";
import { base64ToBytes, bytesToText } from "../../../common/base/index.ts";
import { StatusError } from "../../../client/core/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import { Problem } from "./problem.ts";

export interface User {
  readonly name: string;
  readonly password: string;
}

/** A token, a user with its password, or nothing. */
export type Credentials = string | User | undefined;

/** Reads the field `Authorization` (RFC 7617, RFC 6750). Throws `Problem`. */
export function credentialsOf(field: string | undefined): Credentials {
  if (field === undefined) return undefined;
  const [, scheme = "", value = ""] = /^(\w+) +([!-~]+)$/.exec(field) ?? [];
  if (scheme.toLowerCase() === "bearer") return value;
  if (scheme.toLowerCase() !== "basic") {
    throw new Problem(401, 'Authorization must be "Basic BASE64" or "Bearer TOKEN"');
  }
  const bytes = base64ToBytes(value);
  const text = bytes !== undefined && isUtf8(bytes) ? bytesToText(bytes) : "";
  const colon = text.indexOf(":");
  if (colon < 0)
    throw new Problem(401, "Basic credentials must be NAME:PASSWORD in UTF-8 and base64");
  return { name: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** Tokens in the cache. At this bound the oldest token is dropped, and its user signs in again. */
const TOKENS_MAX = 16_384;

/**
 * Caches the tokens of users who send their password with each request. A sign-in costs a bcrypt
 * and an entry of the log, so its token is used until the cluster refuses it. The cluster does that
 * as soon as the password has changed.
 *
 * A cached token answers at once, so a password guesser could skip bcrypt by abandoning each
 * attempt that is slow. A token therefore serves only the host that has signed in, and only until
 * that host tries another password.
 */
export class Tokens {
  /** Only salted digests are kept, so that no password stays in memory. */
  readonly #salt = randomBytes(32).toString("base64");
  /** The cached tokens, by a digest of host and user name. `proof` also covers the password. */
  readonly #tokens = new Map<string, { readonly proof: string; readonly token: string }>();
  /** Sign-ins that are under way, by a digest of host, user name and password. */
  readonly #signingIn = new Map<string, Promise<string>>();

  /**
   * The user's cached token, or a new one from `signIn`. Concurrent requests of a `peer` with the
   * same credentials share one `signIn`, and reject with its error.
   */
  async of(user: User, peer: string, signIn: () => Promise<string>): Promise<string> {
    const key = this.#digest(peer, user.name);
    const proof = this.#digest(key, user.password);
    for (;;) {
      const kept = this.#tokens.get(key);
      if (kept?.proof === proof) return kept.token;
      this.#tokens.delete(key);
      const shared = this.#signingIn.get(proof);
      if (shared === undefined) return await this.#fetch(key, proof, signIn);
      try {
        return await shared;
      } catch (error) {
        // If the client that began the shared sign-in has gone, this request begins its own.
        if (!(error instanceof StatusError) || error.code !== CODE.canceled) throw error;
      }
    }
  }

  /** Drops a token that the cluster has refused. */
  expire(user: User, peer: string, token: string | undefined): void {
    const key = this.#digest(peer, user.name);
    if (this.#tokens.get(key)?.token === token) this.#tokens.delete(key);
  }

  async #fetch(key: string, proof: string, signIn: () => Promise<string>): Promise<string> {
    const signingIn = signIn();
    this.#signingIn.set(proof, signingIn);
    try {
      const token = await signingIn;
      this.#tokens.set(key, { proof, token });
      if (this.#tokens.size > TOKENS_MAX) this.#tokens.delete(this.#tokens.keys().next().value!);
      return token;
    } finally {
      this.#signingIn.delete(proof);
    }
  }

  /** `first` must contain no space character, because a space separates the two texts. */
  #digest(first: string, second: string): string {
    return hash("sha256", `${this.#salt} ${first} ${second}`, "base64");
  }
}
