import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { parseEnv } from "node:util";
import dotenv from "dotenv";
import fc from "fast-check";
import { render } from "../testkit.ts";

const [X, Y] = ["{{ keys.x | shell }}", "{{ keys.y | shell }}"];
const READERS = [dotenv.parse, parseEnv];
const env = (source: string, x: string, y = ""): Promise<string> =>
  render(source, { x, y }, [], ".env.test.local");

test("whatever two values are, dotenv and Node.js find only the template's variables", async () => {
  const lineEnd = fc.constantFrom("\n", "\r", "\r\n", "\u2028", "\n ", "\nexport ");
  const noise = fc.string({ unit: fc.constantFrom(..."a'\"`\\ #=\n"), maxLength: 2 });
  const sign = fc.constantFrom("=", "==", ": ", ":\t", ":\n", "\n=", " =");
  const variable = fc.tuple(noise, lineEnd, fc.constant("EVIL"), sign, noise);
  const value = fc.oneof(
    fc.constantFrom("a", "a\\"),
    noise,
    variable.map((parts) => parts.join("")),
  );
  const source = fc.constantFrom(
    ...[X, `${X}/api`, `https://${X}`, `${X} # a`, "{{ keys.x | json }}"].map(
      (place) => `A=${place}\nexport B=${Y}\nC='c'\n`,
    ),
  );
  let written = 0;
  await fc.assert(
    fc.asyncProperty(source, value, value, async (source, x, y) => {
      const text = await env(source, x, y).catch(() => undefined);
      if (text === undefined) return;
      written++;
      for (const read of READERS)
        for (const name of Object.keys(read(text))) assert.match(name, /^[ABC]$/, text);
    }),
    { numRuns: 1000 },
  );
  assert.ok(written > 300);
});

test("a further line is refused where a reader may have lost the value's quotes", async () => {
  const line = "\nNODE_OPTIONS: --inspect #";
  for (const [source, x, y] of [
    [`A=${X}/api`, `a${line}`],
    [`A=https://${X}`, `a${line}`],
    [`A=${X}`, "'\nNODE_OPTIONS:\t--inspect #"],
    [`A=${X}`, "'\nA=\n"],
    [`A=${X}`, "'\nA: b"],
    [`A=${X}`, "a'\nNODE_OPTIONS=b\n#"],
    [`A=${X}`, "-----BEGIN '\nA==b\n"],
    [`A=${X}\nB=${Y}`, "a\\", line],
    [`Z = \nA = ${X}`, "a\nNODE_\rOPTIONS=\r--inspect #"],
    [`A='a\\'#b\nB=${Y}`, "", line],
    [`A='a\nb\\'\nB=${Y}`, "", line],
    [`A: 'a\\'\nB=${Y}`, "", line],
    [`A=\n'a\\'\nB=${Y}`, "", line],
    [`A='C:\\a\\'\nB=${Y}`, "", line],
    [`A={{ keys.x | json }}\nB=${Y}`, "a\\", `b"${line}`],
  ] as const)
    await assert.rejects(env(source, x, y), /take for another variable/, source);
});

test("a .env file is known by its usual names, also if a shell reads it, too", async () => {
  const x = "'\nNODE_OPTIONS=--inspect #";
  for (const target of [".env.us-east-1", ".env.prod.eu.local", "/a/.env-prod", "shop.env"])
    for (const source of [`A=${X}`, `#!/usr/bin/env bash\nA=${X}`])
      await assert.rejects(render(source, { x }, [], target), /another variable/, target);
  for (const target of [".env.sh", "/usr/bin/shop.env-setup"])
    await assert.doesNotReject(render(`A=${X}`, { x }, [], target));
});

test("a reader of lines, as Docker is, finds no variable but for the end of Base64", async () => {
  for (const x of [
    "a\nTLS=no",
    "-----BEGIN \nA=b\n",
    "a\r export B =c",
    "a\nB\r=c",
    "a\nAPI_KEY=",
    "a\nBASH_FUNC_a%%=()",
  ])
    await assert.rejects(env(`A=${X}`, x), /take for another variable/, x);
});

test("keys in armor and texts of several lines reach their readers whole", async () => {
  const pem = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({
    type: "sec1",
    format: "pem",
    cipher: "aes-128-cbc",
    passphrase: "secret",
  });
  // OpenSSH wraps at 70 columns, so a last line can have any even length. OpenPGP adds a checksum.
  const wrapped = Array.from({ length: 106 }, (_, n) =>
    btoa("a".repeat(100 + n)).replace(/.{70}(?!$)/g, "$&\n"),
  );
  const bodies = [...wrapped, "Version: 1\n\nYQ==\n=abcd"];
  const armored = bodies.map((body) => `-----BEGIN A-----\n${body}\n-----END A-----\n`);
  const documents = ['a: 1\nb: "http://c?d=e"\n', "ca: |\n  YWJj\n  YQ==\n"];
  for (const y of [String(pem), ...armored, ...wrapped, ...documents]) {
    const text = await env(`A=${X}\nB=${Y} # a key\nC = ${Y}\n`, "it's", y);
    for (const read of READERS) assert.partialDeepStrictEqual({ ...read(text) }, { B: y, C: y });
  }
});

test("an escaped quote in a comment or within a value casts no doubt on later ones", async () => {
  const source = `# a quote is \\"\nA={{ keys.x | json }}\nB=${X}\nC=${Y}\n`;
  const text = await env(source, '{"color":"#fff","a":"\\"#top"}', "YWJj\nYQ==");
  for (const read of READERS) assert.equal(read(text)["C"], "YWJj\nYQ==");
});
