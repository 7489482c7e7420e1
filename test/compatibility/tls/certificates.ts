/** The certificates of `npm run suite -- tls`. */
import { appendFileSync, writeFileSync } from "node:fs";
import { Pki, type CertificateOptions } from "../../lib/pki.ts";

/** Authorities stand before the certificates that they sign. */
const CERTIFICATES: Readonly<Record<string, CertificateOptions>> = {
  "twin-ca": { isAuthority: true, by: "twin-ca", subject: "/CN=ca" },
  "new-ca": { isAuthority: true, by: "new-ca" },
  middle: { isAuthority: true },
  "revoked-middle": { isAuthority: true },
  "expired-middle": { isAuthority: true, years: [2020, 2021] },
  server: {},
  renewed: {},
  root: {},
  client: { usage: "clientAuth", hosts: "" },
  nameless: { subject: "/O=nobody" },
  rsa: { key: "rsa" },
  p384: { key: "p384" },
  ed25519: { key: "ed25519" },
  expired: { years: [2020, 2021] },
  early: { years: [2110, 2120] },
  revoked: {},
  "self-signed": { by: "self-signed" },
  "server-only": { usage: "serverAuth" },
  elsewhere: { hosts: "IP:127.0.0.9" },
  wildcard: { hosts: "DNS:*.apps.test" },
  "only-cn": { subject: "/CN=localhost", hosts: "" },
  "of-twin": { by: "twin-ca" },
  "of-new": { by: "new-ca" },
  "without-chain": { by: "middle" },
};

export const pki = new Pki();
for (const [name, options] of Object.entries(CERTIFICATES)) pki.issue(name, options);
for (const by of ["middle", "revoked-middle", "expired-middle", "client"]) {
  pki.issue(`below-${by}`, { by });
  appendFileSync(pki.path(`below-${by}.crt`), pki.read(`${by}.crt`));
}
pki.revoke([], "empty-list");
pki.revoke(["revoked", "revoked-middle"], "list");
pki.openssl("pkey -in server.key -aes128 -passout pass:secret -out encrypted.key");
pki.openssl("rsa -in rsa.key -traditional -out pkcs1.key");
writeFileSync(pki.path("half.crt"), pki.read("renewed.crt").subarray(0, 200));
writeFileSync(
  pki.path("both.pem"),
  Buffer.concat([pki.read("server.key"), pki.read("server.crt")]),
);
