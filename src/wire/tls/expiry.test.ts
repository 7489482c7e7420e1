import assert from "node:assert/strict";
import { test } from "node:test";
import { freshFile } from "../../../test/lib/daemon.ts";
import { type Certificate, pemText, Pool } from "../x509/index.ts";
import { authoritiesValidity, chainOf, chainValidity, neededOf } from "./expiry.ts";
import { TlsIdentity } from "./identity.ts";
import { CERTIFICATES, NO_TLS_FILES } from "./testkit.ts";

const [ca, leaf] = chainOf(`${CERTIFICATES["ca.crt"]}${CERTIFICATES["peer.crt"]}`);
const authority = (notAfterMs: number, subject = ca!.subject) => ({
  ...ca!,
  der: Buffer.of(notAfterMs),
  subject,
  notAfterMs,
});

const authoritiesExpiryMs = (pool: Pool, chain: Certificate[]): number =>
  authoritiesValidity(pool, chain, 0).notAfterMs;

test("a chain begins with its last certificate, and expires with its first", () => {
  const chain = [leaf!, { ...authority(5), notBeforeMs: 0 }];
  assert.deepEqual(chainValidity(chain), { notBeforeMs: leaf!.notBeforeMs, notAfterMs: 5 });
});

test("of a chain, only the latest issuer counts, and none that the authorities replace", () => {
  const chain = [leaf!, authority(1), authority(2, leaf!.subject), authority(5)];
  assert.deepEqual(neededOf(chain, undefined), [leaf, chain[3]]);
  assert.deepEqual(neededOf(chain, new Pool([ca!])), [leaf]);
});

test("authorities begin with the first one that has not expired", () => {
  const pool = new Pool([
    { ...authority(5), notBeforeMs: 1 },
    { ...authority(9), notBeforeMs: 7 },
  ]);
  const starts = [4, 6, 10].map((nowMs) => authoritiesValidity(pool, [leaf!], nowMs).notBeforeMs);
  assert.deepEqual(starts, [1, 7, 7]);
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
  const { notBeforeMs, notAfterMs } = leaf!;
  assert.deepEqual(identity.validities(), [[certFile, { notBeforeMs, notAfterMs }]]);
});
