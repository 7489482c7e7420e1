import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { parseEnv } from "node:util";
import dotenv from "dotenv";
import { parse } from "yaml";
import { anyTextToBytes, bytesToAnyText } from "../../../common/base/index.ts";
import * as fc from "fast-check";
import { env, json, line, nginx, number, plain, properties, shell, yaml } from "./quoting.ts";
import { accepted, sampleTexts } from "../testkit.ts";

// The suite `templates` tests `nginx`, `properties` and `escape` with the real programs.
const TEXTS = await sampleTexts();

/** The words that a real shell makes of a piece of a script. */
function wordsOf(script: string, before = ""): string[] {
  const input = anyTextToBytes(`${before}printf '%s\\0' ${script}`);
  return bytesToAnyText(execFileSync("sh", { input })).split("\0").slice(0, -1);
}

test("json is plain JSON, but for what ends a page's script", () => {
  for (const text of TEXTS) {
    const quoted = json(text);
    assert.deepEqual(JSON.parse(`{${quoted}: ${json([text])}}`), { [text]: [text] });
    assert.doesNotMatch(quoted, /<\/|<!--/);
    if (!/<\/|<!--/.test(text)) assert.equal(quoted, JSON.stringify(text));
  }
});

test("YAML 1.1 and 1.2 read back what was stored, as a value and as a name", () => {
  const file = TEXTS.map((text) => `- ${yaml(text)}: ${yaml([text])}\n`).join("");
  const stored = TEXTS.map((text) => ({ [text]: [text] }));
  for (const version of ["1.1", "1.2"] as const) assert.deepEqual(parse(file, { version }), stored);
  assert.doesNotMatch(file, /(?!\n)[\p{Cc}\u2028\u2029]/u);
});

test("Node.js, dotenv and a shell read the same variables from a .env file", () => {
  const texts = accepted(env, TEXTS);
  assert.ok(["x7<Kq2", "it's", '$a"#', "a\nB=c", ""].every((text) => texts.includes(text)));
  const file = texts.map((text, i) => `V${i}=${env(text)}\n`).join("");
  const stored = Object.fromEntries(texts.map((text, i) => [`V${i}`, text]));
  assert.deepEqual({ ...parseEnv(file) }, stored);
  assert.deepEqual(dotenv.parse(file), stored);
  assert.deepEqual(wordsOf(texts.map((_, i) => `"$V${i}"`).join(" "), file), texts);
});

test("a reader of lines gets each value of line as one line", () => {
  const texts = accepted(line, TEXTS);
  assert.ok(texts.includes("'; echo x; '") && texts.includes("\t"));
  const input = texts.map((text) => `${line(text)}\n`).join("");
  const script = `while IFS= read -r it; do printf '%s\\0' "$it"; done`;
  assert.equal(`${execFileSync("sh", ["-c", script], { input })}`, `${texts.join("\0")}\0`);
});

test("whatever number lets pass, JSON reads as that number", async () => {
  const numerals = fc.string({ unit: fc.constantFrom(..."0019.-+ex ") });
  const texts = await fc.sample(numerals, { numRuns: 2000 });
  for (const text of accepted(number, texts)) assert.equal(JSON.parse(number(text)), Number(text));
});

test("a shell reads back what was stored, also bytes that are not UTF-8", async () => {
  const binary = (await fc.sample(fc.uint8Array({ min: 1 }), { numRuns: 100 })).map(bytesToAnyText);
  const texts = [...TEXTS.filter((text) => !text.includes("\0")), ...binary];
  assert.deepEqual(wordsOf(shell(texts)), texts);
});

test("whatever passes without a filter is one word for a shell, and safe inside quotes", () => {
  const ascii = Array.from({ length: 128 }, (_, code) => `a${String.fromCharCode(code)}b`);
  const words = accepted(plain, [...ascii, ...TEXTS]).filter((text) => text !== "");
  assert.ok(words.includes("a/b") && words.includes("München"));
  assert.deepEqual(wordsOf(words.join(" ")), words);
  assert.deepEqual(JSON.parse(`["${words.join('","')}"]`), words);
  assert.ok(!words.some((word) => /[;{}#$]/.test(word)));
});

test("what a format cannot hold is refused, and the error does not show the value", () => {
  const binary = bytesToAnyText(Uint8Array.of(0xff));
  assert.throws(() => json([binary]), /not UTF-8/);
  assert.throws(() => json({ [binary]: "" }), /not UTF-8/);
  assert.throws(() => properties(binary), /not UTF-8/);
  assert.throws(() => line("secret\n"), /^Error: the value contains "\\n"/);
  assert.throws(() => env("secret'$"), /^Error: the value has ' and one of/);
  assert.throws(() => shell("secret\0"), /^Error: the value contains NUL/);
  assert.throws(() => nginx("secret$http_cookie"), /^Error: the value contains "\$"/);
  assert.throws(() => nginx("secret\r\nSet-Cookie: a"), /^Error: the value contains "\\r"/);
  assert.throws(() => plain("[::1]:80\n"), /^Error: the value contains "\["/);
  assert.equal(nginx('a"; b\\'), '"a\\"; b\\\\"');
});
