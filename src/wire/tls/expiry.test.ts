import assert from "node:assert/strict";
import { test } from "node:test";
import { freshFile } from "../../../test/lib/daemon.ts";
import { pemText, Pool } from "../x509/index.ts";
import { authoritiesExpiryMs, chainExpiryMs, chainOf } from "./expiry.ts";
import { TlsIdentity } from "./identity.ts";
import { CERTIFICATES, NO_TLS_FILES } from "./testkit.ts";

const [ca, leaf] = chainOf(`${CERTIFICATES["ca.crt"]}${CERTIFICATES["peer.crt"]}`);
const authority = (notAfterMs: number, subject = ca!.subject) => ({
  ...ca!,
  der: Buffer.of(notAfterMs),
  subject,
  notAfterMs,
});

test("a chain expires with its first certificate", () => {
  assert.equal(chainExpiryMs([leaf!, authority(5)]), 5);
});

test("authorities expire with the last issuer of the chain, or else with the last of all", () => {
  const others = [authority(1, leaf!.subject), authority(9, leaf!.subject)];
  assert.equal(authoritiesExpiryMs(new Pool([...others, authority(2), authority(5)]), [leaf!]), 5);
  assert.equal(authoritiesExpiryMs(new Pool(others), [leaf!]), 9);
});

test("files with which a member starts have an expiry or none, and never throw", () => {
  // OpenSSL presents a root with a negative serial number, which the rules of Go refuse to parse.
  const root = Buffer.from(ca!.der);
  root[15] = 0x80;
  const certFile = freshFile("chain.crt", CERTIFICATES["peer.crt"] + pemText(root));
  const keyFile = freshFile("peer.key", `${CERTIFICATES["peer.key"]}`);
  const trustedCaFile = freshFile("empty.crt", "");
  const identity = new TlsIdentity({ ...NO_TLS_FILES, certFile, keyFile, trustedCaFile });
  identity.check();
  assert.deepEqual(identity.expiries(), [[certFile, leaf!.notAfterMs]]);
});
