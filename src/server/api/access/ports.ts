import type { Failure, Identity } from "../../../wire/proto/index.ts";

/** Cryptography for log-ins. No promise of these ports rejects. */
export interface CredentialsPort {
  readonly passwords: PasswordPort;
  readonly tokens: SimpleTokenPort | SignedTokenPort;
}

/** bcrypt, outside the event loop. Call one function at a time. */
export interface PasswordPort {
  /** The bcrypt text of a password of at most 72 bytes. */
  hash(password: string): Promise<string | Failure>;
  /** False also if `hash` is not a bcrypt text. */
  matches(password: string, hash: string): Promise<boolean | Failure>;
}

/** Tokens go through the log, see `auth/simple-tokens.ts`. */
export interface SimpleTokenPort {
  readonly kind: "simple";
  /** The random part of a new token: letters that nobody can guess. */
  letters(): string;
}

/** Tokens carry their identity and a signature. */
export interface SignedTokenPort {
  readonly kind: "signed";
  sign(identity: Identity): Promise<string | Failure>;
  /** Undefined if the token is malformed, forged or expired. */
  verify(token: string): Promise<VerifiedToken | undefined>;
}

export interface VerifiedToken {
  readonly identity: Identity;
  /** False once the token has expired, or its key was replaced. */
  isValid(): boolean;
}
