import assert from "node:assert/strict";
import { test } from "node:test";
import { holdsPassword, looksSecret } from "./secrets.ts";

test("the usual names of secrets are recognized, in any spelling", () => {
  const names = [
    ["db/password", "DB_PASS", "PGPASSWORD", "db.password2", "clientSecretOld", "APIKey"],
    ["STRIPE_KEY", "tls.key", "server.p12", "sentry-dsn", "aws/credentials.json", "数据库密码"],
    ["/registry/secrets/shop/web", "api-keys/stripe", "tokens/4f2a", "secrets/", "tls/key"],
    ["SSHKey", "DBPass"],
  ].flat();
  for (const name of names) assert.ok(looksSecret(name), name);
  assert.ok(looksSecret(Buffer.from("\xff/token", "latin1")));
});

test("names that only contain the letters of such a word are not", () => {
  const names = ["", "bypass", "passengers", "tokenizer", "secretary", "monkey", "keys/a", "key"];
  for (const name of [...names, "token-service/port", "cache/key-prefix", "demo/key"])
    assert.ok(!looksSecret(name), name);
});

test("a password is found in a URL and in a field", () => {
  const texts = ["redis://:x@h", "smtp://a@b.test:x@h", "Server=h;Password=x", '{"dbPasswd": "x"}'];
  for (const text of texts) assert.ok(holdsPassword(text), text);
});

test("a port, a user's name and an empty field are no password", () => {
  const urls = ["http://h:80/@a", "ssh://git@h:22", '["http://h:80","a@b.test"]'];
  for (const text of [...urls, '{"password": ""}', '{"password": {}}', "Forgot your password?"])
    assert.ok(!holdsPassword(text), text);
});
