import assert from "node:assert/strict";
import { test } from "node:test";
import { startFixture } from "../../../../test/lib/clients/fixture.ts";

test("usage, top and doctor name a refused user to root, and not to another team", async (t) => {
  const team = (prefix: string) => ({ password: "pw", readWrite: [prefix] });
  const { fixture } = await startFixture(t, {
    flags: ["--quota-backend-bytes=1048576", "--fair-shares"],
    users: { root: "pw", shop: team("s/"), billing: team("b/") },
  });
  const [root, shop, billing] = [fixture.as("root"), fixture.as("shop"), fixture.as("billing")];
  const value = "x".repeat(500_000);
  await shop.client.put("s/a", value);
  assert.equal((await shop.api.put("keys/s/a", value)).status, 507);
  await billing.client.put("b/a", "1");

  assert.match((await root.ctl("usage")).err, /user "shop" holds 488.3 KiB of 1 MiB \(space\)/);
  const row = /\nspace +488.3 KiB of 1 MiB .* 1 +user "shop"\n/;
  assert.match((await root.ctl("usage --holders")).out, row);
  assert.match((await root.ctl("top --interval=100ms")).out, row);
  assert.match((await root.ctl("doctor")).out, /share of space is used up for user "shop"/);

  assert.match((await billing.ctl("usage --holders")).out, /user "billing"/);
  for (const line of ["usage b/", "usage --holders -w json", "doctor"]) {
    const { out, err } = await billing.ctl(line);
    assert.doesNotMatch(out + err, /shop/);
  }
});

test("usage says how much a defragmentation would free, apart from its rows", async (t) => {
  const { fixture } = await startFixture(t);
  const { out, err } = await fixture.ctl("usage");
  assert.match(err, /file takes .*B, of which "quordctl defrag" would free about .*B/);
  assert.doesNotMatch(out, /defrag/);
  const { file } = JSON.parse((await fixture.ctl("usage -w json")).out);
  assert.ok(file.freeable_bytes >= 0 && file.freeable_bytes < file.bytes);
});
