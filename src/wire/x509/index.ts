/**
 * Certificates, judged as Go's `crypto/x509` judges them, with Go's texts. OpenSSL has other rules:
 * it refuses certificates that etcd accepts, and accepts some that etcd refuses. This module
 * decides on chains and names for every connection; `node:crypto` checks the signatures. It reads
 * no file and no clock. `npm run suite -- chains` compares it with Go. It also writes
 * certificates, for `--auto-tls` and `quordutl certs`.
 */
export {
  type Authority,
  authorityCertificate,
  issueCertificate,
  newKey,
  type Subject,
} from "./authority.ts";
export { type Certificate, parseCertificate } from "./certificate.ts";
export { hostProblem, hostsOf } from "./hosts.ts";
export { ipBytes, ipText, isMapped } from "./ip.ts";
export { type KeyPair, parseKeyPair } from "./key-pair.ts";
export { checkComplete, decodePem, pemBlocks, pemText } from "./pem.ts";
export { lazyRoots, parseAuthorities, Pool, type Roots, usableAuthorities } from "./pool.ts";
export { revokedSerials } from "./revocation.ts";
export { selfSign } from "./self-signed.ts";
export { canServe, chainProblem, type Purpose } from "./verify.ts";
