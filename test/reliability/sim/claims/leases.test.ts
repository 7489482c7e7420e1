import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena } from "../../../../src/common/base/index.ts";
import {
  api,
  encodeInternalRequest,
  encodeMessage,
  InternalRequest,
  REQUEST,
} from "../../../../src/wire/proto/index.ts";
import { expiresAfterTtl } from "./lease-rules.ts";
import { Leases } from "./leases.ts";

function requestOf(field: number, body: Uint8Array): InternalRequest {
  const id = { member: 1, sequence: 1 };
  return new InternalRequest().decode(encodeInternalRequest(new Arena(), field, body, id));
}

test("a lease that any member ends a millisecond early breaks the rule", () => {
  const leases = new Leases(1);
  const grant = encodeMessage(api.LeaseGrantRequest, { ID: 7n, TTL: 1 });
  const revoke = encodeMessage(api.LeaseRevokeRequest, { ID: 7n });
  leases.apply(1, requestOf(REQUEST.leaseGrant, grant), 0);
  const lease = leases.get(7n)!;
  leases.promise(lease, 0, 1);
  leases.apply(2, requestOf(REQUEST.leaseRevoke, revoke), 1000);
  lease.hasExpired = true;
  const event = { leases, lease, now: 1000, left: undefined };
  assert.equal(leases.applyAgain(2, 1005), undefined);
  assert.ok(expiresAfterTtl.holds(event));
  assert.equal(leases.applyAgain(2, 999), lease);
  assert.ok(!expiresAfterTtl.holds(event));
});
