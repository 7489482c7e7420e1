import assert from "node:assert/strict";
import { test } from "node:test";
import { addressesInHosts, namesInHosts, sourcesFor } from "./sources.ts";

const HOSTS = "10.0.0.1\tone.db.test one # old\r\n#10.0.0.1 no\n 10.0.0.1 uno\nfd00:0::1 six one";

test("an address has all names of all its lines in a hosts file", () => {
  assert.deepEqual(namesInHosts(HOSTS, "10.0.0.1"), ["one.db.test", "one", "uno"]);
  assert.deepEqual(namesInHosts(HOSTS, "fd00::1"), ["six", "one"]);
  assert.deepEqual(namesInHosts(HOSTS, "10.0.0.11"), []);
});

test("a name has the addresses of all its lines, and none of a comment or a longer name", () => {
  assert.deepEqual(addressesInHosts(HOSTS, "one"), ["10.0.0.1", "fd00::1"]);
  for (const name of ["old", "no", "db.test"]) assert.deepEqual(addressesInHosts(HOSTS, name), []);
});

test("the C library gets only the names that another source than files and DNS may know", () => {
  const ubuntu = "hosts: files mdns4_minimal [NOTFOUND=return] dns";
  for (const [nsswitch, name, sources] of [
    ["", "a", "files dns"],
    ["hosts:\tdns files # ldap\n#hosts: nis", "a", "dns files"],
    ["hosts: files", "a", "files"],
    ["hosts: files dns myhostname", "a", "files dns"],
    ["hosts: files dns myhostname", "own", "files dns system"],
    ["hosts: files dns myhostname", "a.localhost", "files dns system"],
    [ubuntu, "a.test", "files dns"],
    [ubuntu, "a.local.", "files system dns"],
    ["hosts: files resolve [!UNAVAIL=return] dns", "a", "files system dns"],
    ["hosts: dns[NOTFOUND=return] files", "a", "system files"],
  ] as const)
    assert.equal(sourcesFor(name, nsswitch, "Own").join(" "), sources, `${nsswitch}: ${name}`);
});

test("a long hosts file is searched, and not taken apart", (t) => {
  const hosts = `${"0.0.0.0 ads.example.com\n".repeat(10_000)}10.0.0.1 a\nfd00:0::1 com`;
  const split = t.mock.method(String.prototype, "split");
  const found = [
    ...["a", "com", "example.com"].map((name) => addressesInHosts(hosts, name)),
    ...["10.0.0.1", "fd00::1"].map((address) => namesInHosts(hosts, address)),
  ];
  split.mock.restore();
  assert.deepEqual(found, [["10.0.0.1"], ["fd00::1"], [], ["a"], ["com"]]);
  assert.ok(split.mock.callCount() < 100);
});
