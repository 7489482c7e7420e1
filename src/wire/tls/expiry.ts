/** When the files of TLS begin and stop working. */
import { type Certificate, Pool, usableAuthorities } from "../x509/index.ts";

/** A member starts if its own certificate can be parsed, so the others that cannot are left out. */
export function chainOf(pem: string): Certificate[] {
  return usableAuthorities(pem);
}

/**
 * The leaf of `chain`, and the certificates of it that lead to an issuer in `trusted`. A file may
 * have others, such as an old root, whose expiry does no harm.
 */
export function neededOf(chain: readonly Certificate[], trusted: Pool | undefined): Certificate[] {
  const [needed, others] = [chain.slice(0, 1), new Pool(chain.slice(1))];
  for (const one of needed) {
    if (trusted?.issuersOf(one).length) break;
    const [issuer] = others.issuersOf(one).toSorted((a, b) => b.notAfterMs - a.notAfterMs);
    if (issuer !== undefined && !needed.includes(issuer)) needed.push(issuer);
  }
  return needed;
}

/** In milliseconds since 1970. */
export type Validity = Pick<Certificate, "notBeforeMs" | "notAfterMs">;

/** A chain is valid while all its certificates are. */
export function chainValidity(chain: readonly Certificate[]): Validity {
  return {
    notBeforeMs: Math.max(...chain.map(({ notBeforeMs }) => notBeforeMs)),
    notAfterMs: Math.min(...chain.map(({ notAfterMs }) => notAfterMs)),
  };
}

/**
 * A file of authorities may keep old ones that nobody needs. So it is valid while any one is that
 * has the name of the issuer of `chain`, or any one at all if none has that name.
 */
export function authoritiesValidity(
  pool: Pool,
  chain: readonly Certificate[],
  nowMs: number,
): Validity {
  const issuers = chain.slice(-1).flatMap((top) => pool.issuersOf(top));
  const needed = issuers.length > 0 ? issuers : pool.certificates;
  const notAfterMs = Math.max(...needed.map((one) => one.notAfterMs));
  // An expired authority must not hide that its successor is not valid yet.
  const remaining = needed.filter((one) => one.notAfterMs >= Math.min(nowMs, notAfterMs));
  return { notBeforeMs: Math.min(...remaining.map((one) => one.notBeforeMs)), notAfterMs };
}
