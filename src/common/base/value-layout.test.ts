import assert from "node:assert/strict";
import { test } from "node:test";
import { holdsPassword } from "./value-layout.ts";

test("a password is found in a URL and in a field", () => {
  const texts = ["redis://:x@h", "smtp://a@b.test:x@h", "Server=h;Password=x", '{"dbPasswd": "x"}'];
  for (const text of texts) assert.ok(holdsPassword(text), text);
});

test("a port, a user's name and an empty field are no password", () => {
  const urls = ["http://h:80/@a", "ssh://git@h:22", '["http://h:80","a@b.test"]'];
  for (const text of [...urls, '{"password": ""}', '{"password": {}}', "Forgot your password?"])
    assert.ok(!holdsPassword(text), text);
});
