/** Runs the code that reads and judges certificates, for the start-up snapshot. */
import {
  authorityCertificate,
  chainProblem,
  decodePem,
  issueCertificate,
  newKey,
  parseAuthorities,
  parseCertificate,
  parseKeyPair,
  pemBlocks,
} from "../../src/wire/x509/index.ts";

/**
 * Does what a tool with TLS does before and after its handshake, which itself needs node:tls.
 * Nothing keeps the key or the certificates, and they expired in 1970.
 */
export function warmUpCertificates(): void {
  // Small buffers share a pool, whose bytes would stay in the snapshot.
  const { poolSize } = Buffer;
  Buffer.poolSize = 0;
  judgeNewCertificate();
  Buffer.poolSize = poolSize;
}

function judgeNewCertificate(): void {
  const validity = { from: new Date(0), until: new Date(1000) };
  const key = newKey();
  const roots = parseAuthorities(decodePem(Buffer.from(authorityCertificate(key, validity))));
  const subject = { kind: "member", name: "member", hosts: ["localhost", "127.0.0.1"] } as const;
  const { cert } = parseKeyPair({
    cert: issueCertificate(
      { certificate: roots.certificates[0]!, key },
      { subject, key, ...validity },
    ),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
  });
  const sent = pemBlocks(cert).map(({ der }) => parseCertificate(der));
  for (const host of subject.hosts) {
    const problem = chainProblem(sent, { usage: "server", host, roots, nowMs: 0 });
    if (problem !== undefined) throw new Error(problem);
  }
}
