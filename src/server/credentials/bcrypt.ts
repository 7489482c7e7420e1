/** bcrypt, with the texts that Go's `x/crypto/bcrypt` writes and reads. Both functions block. */
import { compareSync, genSaltSync, hashSync } from "bcryptjs";

/**
 * Go accepts any letter after the major version, or none, and computes them all alike. It skips the
 * separators unread, and ignores everything after the digest, for example a line end.
 */
const BCRYPT_TEXT =
  /^\$[012](?:\$|[^$].)(?<cost>[0+][4-9]|[12]\d|3[01]).(?<salt>[./A-Za-z\d]{22})(?<digest>[./A-Za-z\d]{31})/s;

const DIGITS = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

/** The bcrypt text of a password, after 2 to the power of `cost` rounds. */
export function bcryptHash(password: string, cost: number): string {
  // Go writes the version 2a. Both versions give the same hash for passwords below 256 bytes.
  return hashSync(password, genSaltSync(cost).replace("2b", "2a"));
}

/** Whether the password matches the hash. False also if `hash` is not a bcrypt text. */
export function bcryptMatches(password: string, hash: string): boolean {
  const parts = BCRYPT_TEXT.exec(hash)?.groups;
  if (parts === undefined) return false;
  const cost = parts.cost!.replace("+", "0");
  return compareSync(password, `$2a$${cost}$${canonical(parts.salt!)}${parts.digest}`);
}

/** Clears the four unused bits in the last digit of a salt, which some generators leave set. */
function canonical(salt: string): string {
  return salt.slice(0, -1) + DIGITS[DIGITS.indexOf(salt.at(-1)!) & 0b110000];
}
