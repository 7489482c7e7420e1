import { type Failure, fail, type Identity } from "../../wire/proto/index.ts";
import type { SignedTokenPort, VerifiedToken } from "../api/index.ts";
import type { JwtKeys } from "./jwt-keys.ts";
import { verifySignature } from "./jwt-signature.ts";

export interface JwtOptions {
  readonly method: string;
  /** The keys that are in force now. */
  readonly keys: () => JwtKeys;
  readonly ttlMs: number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Gets the reason why a token was not accepted. */
  readonly onRefused: (reason: string) => void;
}

/**
 * JSON Web Tokens (RFC 7519) with etcd's claims: `username`, `revision` and `exp`. A token without
 * `exp` never expires. Source: etcd `server/auth/jwt.go`.
 */
export class JwtTokens implements SignedTokenPort {
  readonly kind = "signed";
  readonly #options: JwtOptions;

  constructor(options: JwtOptions) {
    this.#options = options;
  }

  async sign({ user, authRevision }: Identity): Promise<string | Failure> {
    const { method, keys, ttlMs, wallMs } = this.#options;
    const { signing } = keys();
    if (signing === undefined) return fail("verifyOnlyKey");
    const { SignJWT } = await import("jose/jwt/sign");
    const exp = Math.floor((wallMs() + ttlMs) / 1000);
    const token = new SignJWT({ exp, revision: authRevision, username: user });
    return token.setProtectedHeader({ alg: method, typ: "JWT" }).sign(signing);
  }

  async verify(token: string): Promise<VerifiedToken | undefined> {
    const { method, keys, wallMs, onRefused } = this.#options;
    const { decodeJwt } = await import("jose/jwt/decode");
    const { verifying } = keys();
    try {
      await verifySignature(token, method, verifying);
      const payload = decodeJwt(token);
      const expiresAt = timeIn(payload, "exp") ?? Number.POSITIVE_INFINITY;
      if (wallMs() >= expiresAt) throw new Error("token is expired");
      if (wallMs() < (timeIn(payload, "nbf") ?? 0)) throw new Error("token is not valid yet");
      return {
        identity: identityIn(payload),
        // Keys are reloaded. Invariant: a token counts only while the key that verified it is used.
        isValid: () => wallMs() < expiresAt && keys().verifying === verifying,
      };
    } catch (error) {
      onRefused((error as Error).message);
      return undefined;
    }
  }
}

/** Milliseconds since 1970. As in golang-jwt, 0 stands for no time, and fractions are dropped. */
function timeIn(claims: Record<string, unknown>, name: "exp" | "nbf"): number | undefined {
  const seconds = claims[name];
  if (seconds === undefined || seconds === 0) return undefined;
  if (typeof seconds !== "number") throw new Error(`the claim "${name}" is not a number`);
  return Math.floor(seconds) * 1000;
}

function identityIn({ username, revision }: Record<string, unknown>): Identity {
  if (typeof username !== "string") throw new Error('the claim "username" is not a string');
  if (typeof revision !== "number" || revision < 0) {
    throw new Error('the claim "revision" is not a number from 0 on');
  }
  return { user: username, authRevision: Math.min(Math.floor(revision), Number.MAX_SAFE_INTEGER) };
}
