import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { describe, test } from "node:test";
import { startTestServer } from "../../../server/embedded/index.ts";
import { runCtl } from "../testkit.ts";
import { applyClaims } from "../../../../test/security/users/apply-claims.ts";

describe("apply", () => {
  for (const [name, claim] of Object.entries(applyClaims)) {
    test(name, () =>
      claim(async (flags) => {
        const server = await startTestServer({ flags });
        return { endpoint: server.endpoints[0]!, stop: () => server.close() };
      }, "quord"),
    );
  }
});

test("a wrong file is refused with its field, before any call and without its values", async () => {
  const refusals: [file: string, error: RegExp][] = [
    ["# nothing", /expected roles, users or policies/],
    ["user: {}", /the field "user" is none of roles, users, policies/],
    ["users: [root]", /users: expected a map of names/],
    ["users: {root: hunter2}", /users.root: expected a map/],
    ["users: {root: {password: hunter2}}", /"password" is none of roles, passwordFile/],
    ["users: {root: {password:hunter2}}", /"password" needs a colon and a space/],
    ["users: {a: {passwordFile: /no/such}}", /users.a.passwordFile: open \/no\/such: no such/],
    ["users: {a: {keepPassword: hunter2}}", /users.a.keepPassword: expected true or false/],
    ["users: {a: {keepPassword: true, passwordFile: a}}", /users.a: .* not both/],
    ["users: {a: {roles: [7]}}", /users.a.roles, item 1: .* quotes/],
    ['users: {"\\e[2J": 1}', /^[ -~]+\n$/],
    ["users:\n  a:\n  a:", /line 3.* line 2 already/],
    ["roles: {root: {read: [a]}}", /built in/],
    ["roles:\n  a:\n    read: a/, b/", /expected a list/],
    ["roles:\n  a:\n    read:\n    -", /item 1: expected a string/],
    ["roles: {a: {read: [a/*]}}", /no wildcard/],
    ["roles: {a: {read: [\u201Ca/\u201D]}}", /curly quotes/],
    ["roles: {a: {read: [{from: b, to: a}]}}", /the range is empty/],
    ["roles: {a: {read: [{from: b, to: }]}}", /expected a string/],
    ["roles: {a: {follow: [shop]}}", /follow, item 1: expected a prefix that ends in \//],
    ["roles: {a: {deploy: [{key: a/}]}}", /a key that ends in \/ is a prefix/],
    ["roles: {a: {deploy: [{from: a}]}}", /deploy, item 1: the field "from" is none of key/],
    ["roles: {a: {deploy: [a/], machine: web1}}", /a.machine: this field needs follow/],
    ["roles: {a: {follow: [a/], machine: a/b}}", /a.machine: .* without a slash/],
    ["policies: {a: {prefix: a, maxKeys: many}}", /policies.a: maxKeys must be/],
  ];
  for (const [stdin, error] of refusals) {
    const { status, err } = await runCtl(["--endpoints=unix:///no/member", "apply", "-"], {
      stdin,
    });
    assert.equal(status, 3, stdin);
    assert.match(err, error);
    assert.doesNotMatch(err, /hunter2/);
  }
});

test("an endless file or password file is refused", {
  skip: !existsSync("/dev/zero"),
}, async () => {
  const ctl = ["--endpoints=unix:///no/member", "apply"];
  const file = await runCtl([...ctl, "/dev/zero"]);
  assert.match(`${file.status} ${file.err}`, /^3 .*zero is over the limit of 64/);
  const password = await runCtl([...ctl, "-"], { stdin: "users: {a: {passwordFile: /dev/zero}}" });
  assert.match(`${password.status} ${password.err}`, /^3 .*users.a.passwordFile: .* too large/);
});
