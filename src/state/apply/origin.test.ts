import assert from "node:assert/strict";
import { test } from "node:test";
import { api, InternalRequest, REQUEST } from "../../wire/proto/index.ts";
import { hasUnclearOrigin, originOf } from "./origin.ts";
import { Bench, keys } from "./testkit.ts";

const { CAUSE } = api;
const requestOf = (fields: Partial<InternalRequest>): InternalRequest =>
  Object.assign(new InternalRequest(), fields);

test("a change has its user as the author, unless a lease has expired", () => {
  for (const [field, marked, author, cause] of [
    [REQUEST.put, 0, "root", CAUSE.REQUEST],
    [REQUEST.txn, CAUSE.ROLLBACK, "root", CAUSE.ROLLBACK],
    [REQUEST.leaseRevoke, 0, "root", CAUSE.LEASE_REVOKED],
    [REQUEST.leaseRevoke, CAUSE.LEASE_EXPIRED, "", CAUSE.LEASE_EXPIRED],
  ] as const) {
    const request = requestOf({ field, cause: marked, user: "root", timeMs: 5 });
    assert.deepEqual(originOf(request), { timeMs: 5, author, cause });
  }
});

test("only a revoke without a time, by root or by nobody, may be an expiry of etcd", () => {
  for (const [field, timeMs, user, expected] of [
    [REQUEST.leaseRevoke, 0, "root", true],
    [REQUEST.leaseRevoke, 0, "", true],
    [REQUEST.leaseRevoke, 0, "ann", false],
    [REQUEST.leaseRevoke, 5, "root", false],
    [REQUEST.put, 0, "root", false],
  ] as const)
    assert.equal(hasUnclearOrigin(requestOf({ field, timeMs, user })), expected);
});

test("the origin of a revision is stored with it", () => {
  const bench = new Bench();
  bench.timeMs = 5;
  bench.send({ put: keys("a") }, "ann");
  assert.deepEqual(bench.restart().times.of(2), { timeMs: 5, author: "ann", cause: CAUSE.REQUEST });
});
