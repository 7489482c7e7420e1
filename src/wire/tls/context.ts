import { constants, X509Certificate } from "node:crypto";
import type { SecureContext, SecureContextOptions } from "node:tls";
import { type Certificate, type KeyPair, pemText, type Pool, type Purpose } from "../x509/index.ts";
import { tls } from "./late-modules.ts";

export interface ContextOptions
  extends Pick<SecureContextOptions, "ciphers" | "minVersion" | "maxVersion"> {
  readonly side: Purpose["usage"];
  readonly pair: KeyPair | undefined;
  /**
   * OpenSSL does not verify against these authorities. A server lists them to its clients, and both
   * sides complete their own chain from them if `pair` has only a leaf.
   */
  readonly authorities?: Pool | undefined;
  /**
   * Revoked serial numbers. An authority with one of them is left out of this side's chain: the
   * other side matches revocation lists by number alone, and many tutorials give an intermediate
   * authority and its first leaf the same number.
   */
  readonly revoked?: ReadonlySet<string> | undefined;
}

/** Makes a context of OpenSSL, in about 0.7 ms. Throws if OpenSSL cannot use the key pair. */
export function newContext(options: ContextOptions): SecureContext {
  const {
    side,
    pair,
    authorities,
    revoked,
    ciphers = tls().DEFAULT_CIPHERS,
    ...versions
  } = options;
  const { SSL_OP_NO_RENEGOTIATION, SSL_OP_NO_TICKET } = constants;
  const all = authorities?.certificates ?? [];
  // A client sends no revoked authority and no root. The server does not need the root, whose
  // serial number may be on a revocation list.
  const known =
    side === "server"
      ? all
      : all.filter(
          ({ issuer, subject, serial }) => issuer.id !== subject.id && !revoked?.has(serial),
        );
  const hasOldSuites = ciphers.split(":").some((name) => !name.startsWith("TLS_"));
  // BoringSSL, which Bun uses, refuses a list of ciphers with a level of security.
  const hasLevels = process.versions["boringssl"] === undefined;
  return tls().createSecureContext({
    ...versions,
    cert: pair?.cert,
    key: pair?.key,
    ca: mayFormCycle(known) ? [] : known.map(({ der }) => pemText(der)),
    // Security level 1 allows RSA keys from 1024 bits on, as Go does. The level can be set only in
    // a list that has a suite of TLS 1.2.
    ciphers: hasOldSuites && hasLevels ? `${ciphers}:@SECLEVEL=1` : ciphers,
    honorCipherOrder: true,
    // No session tickets: a client that resumes a session shows no chain, and its chain may have
    // expired or been revoked. No renegotiation: it could bring other certificates after they were
    // checked, and would bypass the handshake queue.
    secureOptions: SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION,
    sessionIdContext: "quord",
  });
}

/**
 * Whether authorities may have signed each other, as they do in some ways of replacing a root.
 * Node's `getPeerCertificate` would follow their issuers for ever.
 */
function mayFormCycle(authorities: readonly Certificate[]): boolean {
  const mayHaveIssued = (issuer: X509Certificate, child: X509Certificate): boolean =>
    issuer !== child && (issuer.subject === child.issuer || child.checkIssued(issuer));
  const peel = (rest: readonly X509Certificate[]): boolean => {
    const issued = rest.filter((child) => rest.some((issuer) => mayHaveIssued(issuer, child)));
    return issued.length < rest.length ? peel(issued) : rest.length > 0;
  };
  const all = authorities.map(({ der }) => new X509Certificate(der));
  return peel(all.filter((each) => !each.checkIssued(each)));
}
