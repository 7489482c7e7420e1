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
import { checkpointKeepsLease, expiresAfterTtl } from "./lease-rules.ts";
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
  assert.deepEqual(leases.applyAgain(2, 1005), []);
  assert.ok(expiresAfterTtl.holds(event));
  assert.deepEqual(leases.applyAgain(2, 999), [lease]);
  assert.ok(!expiresAfterTtl.holds(event));
});

test("a checkpoint counts from when any member first applies it, and not from an older one", () => {
  const leases = new Leases(1);
  const grant = encodeMessage(api.LeaseGrantRequest, { ID: 7n, TTL: 5 });
  const checkpoint = (remainingTTL: number): InternalRequest => {
    const checkpoints = [{ ID: 7n, remainingTTL }];
    const body = encodeMessage(api.LeaseCheckpointRequest, { checkpoints });
    return requestOf(REQUEST.leaseCheckpoint, body);
  };
  leases.apply(1, requestOf(REQUEST.leaseGrant, grant), 0);
  const lease = leases.get(7n)!;
  leases.promise(lease, 0, 5);
  leases.apply(2, checkpoint(4), 3000);
  leases.apply(3, checkpoint(2), 3000);
  const event = { leases, lease, now: 1000, left: undefined };
  assert.deepEqual(leases.applyAgain(2, 1000), []);
  assert.ok(checkpointKeepsLease.holds(event));
  assert.deepEqual(leases.applyAgain(3, 1000), [lease]);
  assert.ok(!checkpointKeepsLease.holds(event));
});
