import assert from "node:assert/strict";
import { test } from "node:test";
import { Pool } from "../x509/index.ts";
import { authoritiesExpiryMs, chainExpiryMs, chainOf } from "./expiry.ts";
import { CERTIFICATES } from "./testkit.ts";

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
