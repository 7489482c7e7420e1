import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import { clusterId, memberId } from "./index.ts";

test("ids are those that etcd gives to the same URLs and token", () => {
  const member = memberId(["http://127.0.0.1:3380"], "tok2");
  assert.equal(member.toString(16), "55e9377384fe59c9");
  assert.equal(clusterId([member]).toString(16), "b54558d195c73daf");
});

test("ids depend on each URL and each member, but not on their order", () => {
  assert.equal(memberId(["b", "a"], "t"), memberId(["ab"], "t"));
  const ascending = Buffer.from("0000000000000002000000000000000a", "hex");
  const expected = BigInt(`0x${hash("sha1", ascending).slice(0, 16)}`);
  assert.deepEqual([clusterId([10n, 2n]), clusterId([2n, 10n])], [expected, expected]);
});
