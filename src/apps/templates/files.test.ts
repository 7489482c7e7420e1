import assert from "node:assert/strict";
import { test } from "node:test";
import { Template, withoutSecrets } from "../language/index.ts";
import { secretOf } from "./files.ts";

test("a secret is masked also if it is quoted, cut short, or begins as another does", () => {
  assert.equal(withoutSecrets("bad 'пароль'\\''слово'", ["пароль'слово"]), "bad '…'\\''…'");
  assert.equal(withoutSecrets('near "hunter2hun..."', ["hunter2hunter3"]), 'near "…..."');
  assert.equal(withoutSecrets("bad hunter2x9", ["hunter2", "hunter2x9"]), "bad …");
});

test("an error of a rendering shows no secret that serves as a name or a pattern", async () => {
  const files = { token: "(hunter2" };
  for (const source of ["{{ files[files.token] }}", '{{ "a" | regex_match: files.token }}']) {
    const template = new Template("t", Buffer.from(source), { files });
    const file = template.render({ keys: [], services: new Map(), local: { files } });
    await assert.rejects(file, /^Error: t:1:\d+: (?!.*hunter).*…/);
  }
});

test("a text file loses its mark and its last line end, and a binary file loses nothing", () => {
  for (const [file, secret] of [
    ["\xef\xbb\xbfab\r\n", "ab"],
    ["\xff\xfea\0\n\0", "a"],
    ["gr\xfcn\n", "gr\udcfcn"],
    ["\xef\xbb\xbf\0\n", "\ufeff\0\n"],
    ["\x80\x02\r\n", "\udc80\x02\r\n"],
    ["\xff\xfeab\n", "\udcff\udcfeab\n"],
  ] as const)
    assert.equal(secretOf(Buffer.from(file, "latin1")), secret);
});
