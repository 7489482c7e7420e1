import assert from "node:assert/strict";
import { test } from "node:test";
import { ciphersOf } from "./cipher-suites.ts";

const ofTls12 = (...suites: string[]): string[] =>
  ciphersOf(suites)
    .split(":")
    .filter((name) => !name.startsWith("TLS_"));

test("RC4 and 3DES stay off even when they are listed (GHSA-5x4g-q5rc-36jp)", () => {
  assert.deepEqual(ofTls12("TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"), []);
});

test("all default suites have forward secrecy", () => {
  assert.deepEqual(new Set(ofTls12().map((name) => name.split("-")[0])), new Set(["ECDHE"]));
});
