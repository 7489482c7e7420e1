/** The suites of TLS 1.3. They are always enabled, as in Go. */
const OF_TLS_1_3 = [
  "TLS_AES_128_GCM_SHA256",
  "TLS_AES_256_GCM_SHA384",
  "TLS_CHACHA20_POLY1305_SHA256",
] as const;

/**
 * Suites of TLS 1.2 by Go's names, with OpenSSL's names. Undefined marks a suite that OpenSSL has
 * dropped.
 */
const OPENSSL_NAMES: Readonly<Record<string, string | undefined>> = {
  ...exchanged("RSA", ""),
  ...exchanged("ECDHE_RSA", "ECDHE-RSA-"),
  ...exchanged("ECDHE_ECDSA", "ECDHE-ECDSA-"),
};

function exchanged(go: string, openssl: string): Record<string, string | undefined> {
  const isStatic = openssl === "";
  return {
    [`TLS_${go}_WITH_AES_128_CBC_SHA`]: `${openssl}AES128-SHA`,
    [`TLS_${go}_WITH_AES_256_CBC_SHA`]: `${openssl}AES256-SHA`,
    [`TLS_${go}_WITH_AES_128_CBC_SHA256`]: `${openssl}AES128-SHA256`,
    [`TLS_${go}_WITH_AES_128_GCM_SHA256`]: `${openssl}AES128-GCM-SHA256`,
    [`TLS_${go}_WITH_AES_256_GCM_SHA384`]: `${openssl}AES256-GCM-SHA384`,
    [`TLS_${go}_WITH_RC4_128_SHA`]: undefined,
    ...(go !== "ECDHE_ECDSA" && { [`TLS_${go}_WITH_3DES_EDE_CBC_SHA`]: undefined }),
    ...(!isStatic && {
      [`TLS_${go}_WITH_CHACHA20_POLY1305`]: `${openssl}CHACHA20-POLY1305`,
      [`TLS_${go}_WITH_CHACHA20_POLY1305_SHA256`]: `${openssl}CHACHA20-POLY1305`,
    }),
  };
}

/** Go's default for TLS 1.2, best first. Node's default has suites without forward secrecy. */
const DEFAULT_SUITES: readonly string[] = [
  "AES_128_GCM_SHA256",
  "AES_256_GCM_SHA384",
  "CHACHA20_POLY1305",
  "AES_128_CBC_SHA",
  "AES_256_CBC_SHA",
].flatMap((cipher) => [`TLS_ECDHE_ECDSA_WITH_${cipher}`, `TLS_ECDHE_RSA_WITH_${cipher}`]);

/**
 * The list of ciphers for Node that enables these suites of TLS 1.2, by Go's names. If OpenSSL has
 * none of them, only TLS 1.3 is left. An empty list means the default suites. Throws with etcd's
 * text for an unknown name.
 */
export function ciphersOf(suites: readonly string[]): string {
  const names: string[] = [...OF_TLS_1_3];
  for (const suite of suites.length === 0 ? DEFAULT_SUITES : suites) {
    if ((OF_TLS_1_3 as readonly string[]).includes(suite)) continue;
    if (!Object.hasOwn(OPENSSL_NAMES, suite)) {
      throw new Error(`unexpected TLS cipher suite ${JSON.stringify(suite)}`);
    }
    const name = OPENSSL_NAMES[suite];
    if (name !== undefined) names.push(name);
  }
  return names.join(":");
}
