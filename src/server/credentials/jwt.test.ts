import assert from "node:assert/strict";
import { constants, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fail } from "../../wire/proto/index.ts";
import { pemBlocks, pemText, selfSign } from "../../wire/x509/index.ts";
import { JWT_METHODS, type JwtKeyFiles, readJwtKeys } from "./jwt-keys.ts";
import { JwtTokens } from "./jwt.ts";
import { writeJwtKeys } from "./testkit.ts";

const dir = mkdtempSync(join(tmpdir(), "quord-jwt-"));
after(() => rmSync(dir, { recursive: true }));

const ALICE = { user: "alice", authRevision: 7 };
const RSA = writeJwtKeys(join(dir, "rsa"), "RS256");
const part = (json: object): string => Buffer.from(JSON.stringify(json)).toString("base64url");

function tokensOf(files: JwtKeyFiles, clock = { ms: 1e12 }): JwtTokens {
  const keys = readJwtKeys(files);
  const { method } = files;
  return new JwtTokens({
    method,
    keys: () => keys,
    ttlMs: 5000,
    wallMs: () => clock.ms,
    onRefused: () => {},
  });
}

for (const [method, { type }] of JWT_METHODS) {
  test(`${method}: a token names its user until it expires, and cannot be altered`, async () => {
    const clock = { ms: 1e12 };
    const files = type === "rsa" ? { ...RSA, method } : writeJwtKeys(join(dir, method), method);
    const tokens = tokensOf(files, clock);
    const token = String(await tokens.sign(ALICE));
    const verified = (await tokens.verify(token))!;
    assert.deepEqual([verified.identity, verified.isValid()], [ALICE, true]);
    const altered = token.split(".").with(1, part({ username: "root", revision: 7 }));
    assert.equal(await tokens.verify(altered.join(".")), undefined);
    clock.ms += 5000;
    assert.deepEqual([verified.isValid(), await tokens.verify(token)], [false, undefined]);
  });
}

test("a token cannot choose its signing method, and junk is only refused (CVE-2025-30204)", async () => {
  const publicAsSecret = { ...RSA, method: "HS256", privateKeyFile: RSA.publicKeyFile };
  const forged = [
    `${part({ alg: "none" })}.${part({ username: "root", revision: 7 })}.`,
    String(await tokensOf(publicAsSecret).sign(ALICE)),
    String(await tokensOf({ ...RSA, method: "PS256" }).sign(ALICE)),
    ".".repeat(1_000_000),
    "",
  ];
  for (const token of forged) assert.equal(await tokensOf(RSA).verify(token), undefined);
});

/** A token of another service. */
function signedWithPss(claims: object, saltLength = constants.RSA_PSS_SALTLEN_MAX_SIGN): string {
  const text = `${part({ alg: "PS256" })}.${part({ username: "alice", revision: 7, ...claims })}`;
  const options = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
  const signature = sign("sha256", Buffer.from(text), {
    key: readJwtKeys(RSA).signing!,
    ...options,
  });
  return `${text}.${signature.toString("base64url")}`;
}

test("PS256 takes a salt of any length, as Go does", async () => {
  const tokens = tokensOf({ ...RSA, method: "PS256" });
  for (const saltLength of [0, 20, 32, constants.RSA_PSS_SALTLEN_MAX_SIGN]) {
    assert.deepEqual((await tokens.verify(signedWithPss({}, saltLength)))?.identity, ALICE);
  }
});

test("the times of a token are judged as Go judges them", async () => {
  const tokens = tokensOf({ ...RSA, method: "PS256" });
  for (const claims of [{ exp: 0 }, { exp: 1e9 + 1 }, { nbf: 1e9 + 0.5 }, { iat: "today" }]) {
    assert.ok(await tokens.verify(signedWithPss(claims)), JSON.stringify(claims));
  }
  for (const claims of [{ exp: 1e9 + 0.5 }, { exp: "2e9" }, { exp: null }, { nbf: 1e9 + 1 }]) {
    assert.equal(await tokens.verify(signedWithPss(claims)), undefined, JSON.stringify(claims));
  }
});

test("a public key alone verifies tokens and signs none", async () => {
  const tokens = tokensOf({ ...RSA, privateKeyFile: "" });
  const token = String(await tokensOf(RSA).sign(ALICE));
  assert.deepEqual((await tokens.verify(token))?.identity, ALICE);
  assert.equal(await tokens.sign(ALICE), fail("verifyOnlyKey"));
});

/** Reads a file that has only this half of a key. */
function readHalf(method: string, half: "private" | "public", pem: string): KeyObject {
  const file = join(dir, "half");
  writeFileSync(file, pem);
  return readJwtKeys({ method, privateKeyFile: "", publicKeyFile: "", [`${half}KeyFile`]: file })
    .verifying;
}

const LABELS = ["", "RSA ", "EC ", "ED25519 ", "ENCRYPTED "]
  .flatMap((kind) => [`${kind}PRIVATE KEY`, `${kind}PUBLIC KEY`])
  .concat("CERTIFICATE", "KEY");

test("each encoding of a key is read under any label, as Go reads it", () => {
  const encodings = { RS256: ["pkcs1"], ES256: ["sec1"], EdDSA: [] };
  for (const [method, own] of Object.entries(encodings)) {
    const keys = readJwtKeys(method === "RS256" ? RSA : writeJwtKeys(join(dir, "any"), method));
    const halves = [
      ...["pkcs8", ...own].map((type) => ["private", keys.signing!, type] as const),
      ...["spki", ...own.filter((type) => type === "pkcs1")].map(
        (type) => ["public", keys.verifying, type] as const,
      ),
    ];
    for (const [half, key, type] of halves) {
      const der = key.export({ type: type as "pkcs1", format: "der" });
      for (const label of LABELS) {
        const read = readHalf(method, half, pemText(der, label));
        assert.ok(read.equals(keys.verifying), `${method} in ${type} as ${label}`);
      }
    }
  }
});

test("a certificate is read under any label, and the first block of a file counts", () => {
  const { cert, key } = selfSign({ hosts: [], from: new Date(0), until: new Date(0) });
  const own = readHalf("ES512", "private", key);
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-521" });
  const other = publicKey.export({ type: "spki", format: "pem" });
  for (const label of LABELS) {
    const pem = pemText(pemBlocks(cert)[0]!.der, label) + other;
    assert.ok(readHalf("ES512", "public", pem).equals(own), label);
  }
  // `openssl ecparam -genkey` writes the name of the curve first. Go refuses that file.
  const curve = pemText(Buffer.from("06052b81040023", "hex"), "EC PARAMETERS");
  assert.ok(readHalf("ES512", "private", curve + key).equals(own));
});

test("keys that cannot work are refused with the cause", () => {
  const [a, b] = [writeJwtKeys(join(dir, "a"), "ES256"), writeJwtKeys(join(dir, "b"), "ES256")];
  const refusals: [JwtKeyFiles, RegExp][] = [
    [{ ...a, publicKeyFile: b.publicKeyFile }, /keys don't match/],
    [{ ...a, privateKeyFile: a.publicKeyFile }, /must be a PEM encoded/],
    [{ ...a, method: "RS256" }, /not a valid RSA private key/],
    [{ ...a, method: "ES384" }, /needs a key on the curve secp384r1/],
    [{ ...a, privateKeyFile: "", publicKeyFile: "" }, /missing key data/],
    [{ ...a, method: "HS256", privateKeyFile: "/dev/null" }, /missing key data/],
    [writeJwtKeys(join(dir, "short"), "RS256", 1024), /at least 2048 bits/],
  ];
  for (const [files, says] of refusals) assert.throws(() => readJwtKeys(files), says);
});
