import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutSecrets } from "./files.ts";
import { Template } from "./template.ts";

test("a secret is masked also if it is quoted, cut short, or begins as another does", () => {
  assert.equal(withoutSecrets("bad 'пароль'\\''слово'", ["пароль'слово"]), "bad '…'\\''…'");
  assert.equal(withoutSecrets('near "hunter2hun..."', ["hunter2hunter3"]), 'near "…..."');
  assert.equal(withoutSecrets("bad hunter2x9", ["hunter2", "hunter2x9"]), "bad …");
});

test("an error of a rendering shows no secret that serves as a name or a pattern", async () => {
  const files = { token: "(hunter2" };
  for (const source of ["{{ files[files.token] }}", '{{ "a" | regex_match: files.token }}']) {
    const template = new Template("t", Buffer.from(source), { files });
    const file = template.render({ keys: [], services: new Map(), local: { files } }, assert.fail);
    await assert.rejects(file, /^Error: t:1:\d+: (?!.*hunter).*…/);
  }
});
