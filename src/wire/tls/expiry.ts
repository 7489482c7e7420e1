/** When the files of TLS stop working. */
import { type Certificate, type Pool, usableAuthorities } from "../x509/index.ts";

/** A member starts if its own certificate can be parsed, so the others that cannot are left out. */
export function chainOf(pem: string): Certificate[] {
  return usableAuthorities(pem);
}

/** A chain ends with the first of its certificates. In milliseconds since 1970. */
export function chainExpiryMs(chain: readonly Certificate[]): number {
  return Math.min(...chain.map(({ notAfterMs }) => notAfterMs));
}

/**
 * A file of authorities may keep old ones that nobody needs. So it ends with the last one that has
 * the name of the issuer of `chain`, or with the last of all if none has that name.
 */
export function authoritiesExpiryMs(pool: Pool, chain: readonly Certificate[]): number {
  const issuers = chain.slice(-1).flatMap((top) => pool.issuersOf(top));
  const needed = issuers.length > 0 ? issuers : pool.certificates;
  return Math.max(...needed.map(({ notAfterMs }) => notAfterMs));
}
