import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLinks } from "./links.ts";

const FILES = {
  "README.md": "# quord\n\n## Try `it`, it's free\n\n## Again\n\n## Again\n\n```sh\n# comment\n```",
  "src/wire/tls/server.ts": "",
  "test/lib/pki.ts": "",
};

function problemsOf(text: string, path = "docs/guides/page.md"): string[] {
  const problems = checkLinks(new Map(Object.entries({ ...FILES, [path]: text })));
  return problems.map((problem) => problem.slice(path.length + 1));
}

test("a link leads to a file or a folder, counted from its page", () => {
  assert.deepEqual(problemsOf("[a](../../README.md) [b](../../src/) [c](https://a.test/b)"), []);
  assert.deepEqual(problemsOf("\n[a](README.md)"), ["2: the link README.md leads to no file"]);
});

test("an anchor is that of a heading", () => {
  const link = (anchor: string) => problemsOf(`[a](../../README.md#${anchor})`).length;
  assert.deepEqual(["try-it-its-free", "again", "again-1"].map(link), [0, 0, 0]);
  assert.deepEqual(["try-it", "again-2", "comment"].map(link), [1, 1, 1]);
  assert.deepEqual(problemsOf("# A\n[a](#a) [b](#b)"), ["2: the link #b leads to no heading"]);
});

test("a path in a page exists, from the root or from src, and a file's name anywhere", () => {
  assert.deepEqual(problemsOf("`wire/tls/server.ts`, src/wire/tls/, `pki.ts`; test/lib."), []);
  for (const path of ["src/net", "wire/net", "tls/server.ts", "client.ts", "docs/old.md"]) {
    assert.deepEqual(problemsOf(`See ${path}.`), [`1: there is no ${path}`]);
  }
});

test("keys, patterns and blocks of code are not paths", () => {
  assert.deepEqual(problemsOf("`app/a`, `/test/a`, `src/*.ts`\n```\nsrc/a.ts [a](b)\n```"), []);
});

test("a page that code names exists", () => {
  const code = 'say("see docs/old.md.", "/usr/share/doc/quord/docs/old.md", `docs/${name}.md`);';
  assert.deepEqual(problemsOf(code, "src/a.ts"), Array(2).fill("1: there is no docs/old.md"));
});

test("a table is not padded", () => {
  assert.deepEqual(problemsOf("| | a |\n| --- | ---: |\n| a  b |  |"), []);
  for (const row of ["| a  | b |", "| a |  1 |", "| a |    |", "| ---- | --- |", "| a | ----: |"]) {
    assert.deepEqual(problemsOf(row), ["1: the table is padded"], row);
  }
});
