import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyFor } from "./proxy.ts";

const secure = (host: string, env: Record<string, string>) =>
  proxyFor({ scheme: "https", host, port: 2379 }, env);

test("the variable for the scheme names the proxy, in large letters first", () => {
  const env = { HTTPS_PROXY: "http://u:p%40@a:3128", https_proxy: "b", HTTP_PROXY: "c:1" };
  assert.deepEqual(secure("db.test", env), {
    url: "http://u:p%40@a:3128",
    host: "a",
    port: 3128,
    user: "u:p@",
  });
  assert.equal(secure("db.test", { https_proxy: "b" })!.host, "b");
  assert.equal(secure("db.test", { https_proxy: "http://[::1]:1/" })!.host, "::1");
  assert.equal(secure("db.test", { https_proxy: "://" }), undefined);
  assert.equal(secure("db.test", { HTTP_PROXY: "c:1" }), undefined);
  const plain = { scheme: "http", host: "db.test", port: 80 } as const;
  assert.equal(proxyFor(plain, env)!.url, "http://c:1");
  assert.equal(proxyFor(plain, { ...env, REQUEST_METHOD: "GET" }), undefined);
});

test("the user ends at the last @, and a path does not count, as in Go", () => {
  const read = (HTTPS_PROXY: string) => {
    const { host, port, user } = secure("db.test", { HTTPS_PROXY })!;
    return [user, host, port];
  };
  assert.deepEqual(read("http://me@corp:p@ss@a:3128"), ["me@corp:p@ss", "a", 3128]);
  assert.deepEqual(read("http://a:3128/path"), ["", "a", 3128]);
  assert.deepEqual(read("token@a"), ["token:", "a", undefined]);
  // The slash in this password must not make a host and a port of what stands before it.
  assert.equal(secure("db.test", { HTTPS_PROXY: "http://me:123/456@a" }), undefined);
});

test("a proxy that is not needed is not read", () => {
  const env = { HTTPS_PROXY: "u:50%@a", NO_PROXY: "db.test" };
  for (const host of ["127.0.0.1", "db.test"]) assert.equal(secure(host, env), undefined);
});

test("this machine is never reached by a proxy, nor what NO_PROXY names", () => {
  const cases: readonly (readonly [rules: string, direct: string, others: string])[] = [
    ["", "localhost 127.0.0.1 127.8.8.8 ::1 0:0::1", "db.test 10.0.0.1 0.0.0.0 fd00::1"],
    ["*", "db.test 10.0.0.1 fd00::1", ""],
    ["db.test", "db.test DB.test a.db.test", "xdb.test test 10.0.0.1"],
    [".db.test , *.x", "a.db.test b.x", "db.test x"],
    ["db.test:2379,other.test:1", "db.test", "other.test"],
    ["10.0.0.1,[fd00:0::1]:2379", "10.0.0.1 fd00::1", "10.0.0.2 fd00::2"],
    ["10.0.0.0/8,fd00::/16,1.2.3.4/99", "10.9.9.9 fd00::9", "11.0.0.1 fe00::1 1.2.3.4 db.test"],
  ];
  for (const [NO_PROXY, direct, others] of cases) {
    const env = { HTTPS_PROXY: "a:1", NO_PROXY };
    const isDirect = (host: string) => secure(host, env) === undefined;
    for (const host of direct.split(" ")) assert.ok(isDirect(host), `${NO_PROXY}: ${host}`);
    for (const host of others.split(" ").filter(Boolean))
      assert.ok(!isDirect(host), `${NO_PROXY}: ${host}`);
  }
});
