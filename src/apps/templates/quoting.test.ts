import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import { anyTextToBytes, bytesToAnyText } from "../../common/base/index.ts";
import { json, nginx, plain, shell } from "./quoting.ts";
import { TRICKY_TEXTS } from "./testkit.ts";

const TEXTS = [...TRICKY_TEXTS, ...fc.sample(fc.string({ unit: "binary" }), 300)];

/** The words that a real shell makes of a piece of a script. */
function wordsOf(script: string): string[] {
  const input = anyTextToBytes(`printf '%s\\0' ${script}`);
  return bytesToAnyText(execFileSync("sh", { input })).split("\0").slice(0, -1);
}

function accepts(write: (text: string) => string, text: string): boolean {
  try {
    return write(text) !== undefined;
  } catch {
    return false;
  }
}

test("JSON and YAML parsers read back what was stored, as a value and as a name", () => {
  for (const text of TEXTS) {
    const quoted = json(text);
    assert.deepEqual(JSON.parse(`{${quoted}: [${quoted}]}`), { [text]: [text] });
    for (const version of ["1.1", "1.2"] as const) {
      const file = `- ${quoted}: ${quoted}\n- ${json([text])}\n`;
      assert.deepEqual(parse(file, { version }), [{ [text]: text }, [text]]);
    }
    assert.doesNotMatch(quoted, /[\p{Cc}\u2028\u2029<]/u);
  }
});

test("a shell reads back what was stored, also bytes that are not UTF-8", () => {
  const binary = fc.sample(fc.uint8Array({ min: 1 }), 100).map(bytesToAnyText);
  const texts = [...TEXTS.filter((text) => !text.includes("\0")), ...binary];
  assert.deepEqual(wordsOf(shell(texts)), texts);
});

test("whatever passes without a filter is one word for a shell, and safe inside quotes", () => {
  const ascii = Array.from({ length: 128 }, (_, code) => `a${String.fromCharCode(code)}b`);
  const words = [...ascii, ...TEXTS].filter((text) => text !== "" && accepts(plain, text));
  assert.ok(words.includes("a/b") && words.includes("München"));
  assert.deepEqual(wordsOf(words.join(" ")), words);
  assert.deepEqual(JSON.parse(`["${words.join('","')}"]`), words);
  assert.ok(!words.some((word) => /[;{}#$]/.test(word)));
});

test("what a format cannot hold is refused, and the error does not show the value", () => {
  const binary = bytesToAnyText(Uint8Array.of(0xff));
  assert.throws(() => json([binary]), /not UTF-8/);
  assert.throws(() => json({ [binary]: "" }), /not UTF-8/);
  assert.throws(() => shell("secret\0"), /^Error: the value contains NUL/);
  assert.throws(() => nginx("secret$http_cookie"), /^Error: the value contains "\$"/);
  assert.throws(() => nginx("secret\r\nSet-Cookie: a"), /^Error: the value contains "\\r"/);
  assert.throws(() => plain("[::1]:80\n"), /^Error: the value contains "\["/);
  assert.equal(nginx('a"; b\\'), '"a\\"; b\\\\"');
});
