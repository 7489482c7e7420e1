import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEnv } from "node:util";
import { assertHarmless, render, run } from "../testkit.ts";

const J = "{{ keys.x | json }}";

test("a .env file that is made with json gives its readers the stored value", async () => {
  for (const source of [
    `# it's ours\nA=${J}\n`,
    `{% assign a = keys.x | json %}A={{ a | raw }}\n`,
  ]) {
    for (const x of ["it's", "*/5 * * * *", "5$ or 6$"]) {
      const file = await render(source, { x });
      assert.equal(parseEnv(file)["A"], x);
      assert.equal(run(`${file}printf %s "$A"`), x);
    }
  }
  assert.equal(await render(`A=${J}`, { x: "\\u0024\n" }), 'A="\\\\u0024\\n"');
});

test("a word in double quotes refuses what its reader would expand, or take for a header", async () => {
  await assertHarmless(`A=${J}`);
  await assertHarmless(`echo -d'\na=${J}'`);
  for (const [source, x, found] of [
    [`A=${J}`, "$HOME", "a backquote, or a $"],
    [`requirepass ${J}`, "a`b", "a backquote"],
    [`add_header X ${J};`, "a\r\nSet-Cookie: b", "a line end"],
    [`/* made for ${J} */`, "*/ run()", "the end of a comment"],
  ] as const) {
    const isNamed = (error: Error): boolean => error.message.includes(`contains ${found}`);
    await assert.rejects(render(source, { x }), isNamed);
  }
});

test("an apostrophe is written as it is in a here-document and after a comment of INI", async () => {
  for (const source of [`#!/bin/sh\ncat <<'EOF'\nA=${J}\nEOF\n`, `; don't edit\nA=${J}`]) {
    assert.equal(await render(source, { x: "it's" }), source.replace(J, `"it's"`));
  }
});

test("formats with JSON's strings get any value", async () => {
  const [x, quoted] = ["'$a*/\n", '"\\u0027\\u0024a*\\u002f\\n"'];
  for (const [source, target] of [
    [`{"a": ${J}, "b":[${J}]}`, "config"],
    [`a = ${J}\n- ${J}\nf(${J})`, "config"],
    [`# made for ${J}`, "config"],
    [`a=${J}`, "config.toml"],
    [`export default ${J};`, "config.mjs"],
    ["a: !secret {{ keys.x | yaml }}", "config"],
    ["return {{ keys.x | json | raw }}", "config"],
  ] as const) {
    assert.equal(
      await render(source, { x }, [], target),
      source.replaceAll(/{{.*?}}/g, () => quoted),
    );
  }
});
