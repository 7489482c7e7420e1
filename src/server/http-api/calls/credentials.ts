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

/** At the bound the oldest token is dropped, and its user signs in again. */
const TOKENS_MAX = 4096;

/**
 * The tokens of users who send their password with each request. A sign-in costs a bcrypt and an
 * entry of the log, so its token is used until the cluster refuses it. The cluster does that as
 * soon as the password has changed.
 */
export class Tokens {
  /** Maps are keyed by salted digests, so that no password stays in memory. */
  readonly #salt = randomBytes(32).toString("base64");
  readonly #tokens = new Map<string, string>();
  readonly #signingIn = new Map<string, Promise<string>>();

  /** Requests with the same credentials share one `signIn`. Rejects with its error. */
  async of(user: User, signIn: () => Promise<string>): Promise<string> {
    const key = this.#keyOf(user);
    for (;;) {
      const token = this.#tokens.get(key);
      if (token !== undefined) return token;
      const shared = this.#signingIn.get(key);
      if (shared === undefined) return await this.#fetch(key, signIn);
      try {
        return await shared;
      } catch (error) {
        // The client that began the sign-in may have gone.
        if (!(error instanceof StatusError) || error.code !== CODE.canceled) throw error;
      }
    }
  }

  /** Drops a token that the cluster has refused. */
  expire(user: User, token: string | undefined): void {
    const key = this.#keyOf(user);
    if (this.#tokens.get(key) === token) this.#tokens.delete(key);
  }

  async #fetch(key: string, signIn: () => Promise<string>): Promise<string> {
    const signingIn = signIn();
    this.#signingIn.set(key, signingIn);
    try {
      const token = await signingIn;
      this.#tokens.set(key, token);
      if (this.#tokens.size > TOKENS_MAX) this.#tokens.delete(this.#tokens.keys().next().value!);
      return token;
    } finally {
      this.#signingIn.delete(key);
    }
  }

  #keyOf({ name, password }: User): string {
    return hash("sha256", `${this.#salt}${name}:${password}`, "base64");
  }
}
