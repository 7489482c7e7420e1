import assert from "node:assert/strict";
import { test } from "node:test";
import { shareExceeded } from "../../wire/policy/index.ts";
import { CODE, fail, type Failure, RPC } from "../../wire/proto/index.ts";
import { BadReply, failureKindOf, mayPass, StatusError } from "./index.ts";

/** etcd's proxy passes a member's error on like this. */
const proxied = ({ code, message }: Failure): Failure => ({
  code: CODE.unknown,
  message: new StatusError(code, message).withCode,
});

const FAILURES: Record<string, readonly Failure[]> = {
  outage: [
    fail("timeout"),
    fail("diskStalled"),
    fail("proposalDropped"),
    proxied(fail("noLeader")),
    { code: CODE.unknown, message: "context deadline exceeded" },
    { code: CODE.internal, message: "stream terminated by RST_STREAM" },
  ],
  busy: [
    fail("tooManyRequests"),
    proxied(fail("tooManyRequests")),
    shareExceeded("lists", "user a", "reads the most"),
    shareExceeded("watches", "user a", "has 9 watches"),
  ],
  full: [
    fail("noSpace"),
    shareExceeded("space", "user a", ""),
    shareExceeded("memory", "user a", ""),
  ],
  final: [fail("permissionDenied"), fail("compacted"), fail("deleteTooLarge"), fail("corrupt")],
};

for (const [kind, failures] of Object.entries(FAILURES)) {
  test(`errors of the kind "${kind}" are recognized`, () => {
    for (const { code, message } of failures)
      assert.equal(failureKindOf(new StatusError(code, message)), kind, message);
  });
}

test("a reply that cannot be used is final, although it has the code of a reset stream", () => {
  assert.equal(failureKindOf(new BadReply(RPC.KV.Put, "has no header")), "final");
});

test("a list may begin again after an outage, a compaction or a restore, but not a refusal", () => {
  const mayPassAfter = ({ code, message }: Failure): boolean =>
    mayPass(new StatusError(code, message));
  for (const name of ["timeout", "tooManyRequests", "compacted", "futureRev"] as const)
    assert.ok(mayPassAfter(fail(name)), name);
  assert.ok(!mayPassAfter(fail("permissionDenied")));
  assert.ok(!mayPass(new Error("a bug")));
});
