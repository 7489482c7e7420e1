import assert from "node:assert/strict";
import { test } from "node:test";
import { namesInHosts } from "./client-address.ts";

test("an address has all names of all its lines in a hosts file", () => {
  const hosts = "10.0.0.1\tone.db.test one # old\r\n#10.0.0.1 no\n 10.0.0.1 uno\nFD00:0::1 six";
  assert.deepEqual(namesInHosts(hosts, "10.0.0.1"), ["one.db.test", "one", "uno"]);
  assert.deepEqual(namesInHosts(hosts, "fd00::1"), ["six"]);
  assert.deepEqual(namesInHosts(hosts, "10.0.0.11"), []);
});
