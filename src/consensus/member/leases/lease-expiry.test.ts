import assert from "node:assert/strict";
import { test } from "node:test";
import { toEnd } from "../../../common/base/testkit.ts";
import { api, decodeMessage, fail, REQUEST } from "../../../wire/proto/index.ts";
import { Db } from "../../../storage/bolt/index.ts";
import { Lessor } from "../../../state/lease/index.ts";
import { DONE, ProposalLog } from "../testkit.ts";
import { LeaseExpiry } from "./lease-expiry.ts";

const newDb = () => Db.create({ pageSize: 4096, source: { read: () => undefined } });

function leases(options: { count: number; ttlSeconds: number; checkpointSeconds?: number }) {
  const lessor = new Lessor({
    bucket: newDb().bucket("lease"),
    ttlSecondsMin: 2,
    checkpointSeconds: options.checkpointSeconds,
  });
  toEnd(lessor.promote(0, 0));
  for (let id = 1; id <= options.count; id++) lessor.grant(BigInt(id), options.ttlSeconds, 0);
  const log = new ProposalLog();
  const clock = { now: 0 };
  const expiry = new LeaseExpiry({
    lessor,
    time: { now: () => clock.now },
    logger: log.writer,
    propose: log.propose,
    requestTimeoutMs: 7000,
  });
  /** Applies the oldest proposals. */
  const apply = (count: number) => {
    for (const { field, request, waiter } of log.pending.splice(0, count)) {
      assert.equal(field, REQUEST.leaseRevoke);
      toEnd(lessor.remove(decodeMessage(api.LeaseRevokeRequest, request).ID));
      waiter.settle(DONE);
    }
  };
  return { lessor, log, clock, expiry, apply };
}

test("at most 1000 revokes are under way, and the next follow as soon as half of them are done", () => {
  const { log, clock, expiry, apply } = leases({ count: 2400, ttlSeconds: 10 });
  clock.now = 10_000;
  expiry.check();
  assert.equal(log.pending.length, 1000);
  expiry.check();
  assert.equal(log.pending.length, 1000);
  apply(499);
  assert.equal(log.pending.length, 501);
  apply(1);
  assert.equal(log.pending.length, 1000);
  for (let rounds = 0; log.pending.length > 0; rounds++) {
    apply(500);
    assert.ok(rounds < 10);
  }
  assert.equal(expiry.expired, 2400);
});

test("when revokes are refused, the rest waits and all come up again", () => {
  const { log, clock, expiry } = leases({ count: 10, ttlSeconds: 10 });
  clock.now = 10_000;
  log.refusal = fail("tooManyRequests");
  expiry.check();
  assert.deepEqual(log.lines, ["failed to revoke lease"]);
  log.refusal = undefined;
  clock.now = 17_000;
  expiry.check();
  assert.equal(log.pending.length, 10);
});

test("who waits for a revoke hears when the lease is gone, or that it takes too long", async () => {
  const { lessor, clock, expiry, log, apply } = leases({ count: 2, ttlSeconds: 10 });
  clock.now = 10_000;
  expiry.check();
  const waits = [expiry.revoked(lessor.get(1n)!), expiry.revoked(lessor.get(2n)!)];
  log.pending.length = 1;
  apply(1);
  expiry.settle();
  assert.equal(await waits[0], true);
  clock.now += 7000;
  expiry.settle();
  assert.equal(await waits[1], false);
});

test("checkpoints go in entries of a thousand, one entry at a time", () => {
  const { log, clock, expiry } = leases({ count: 1500, ttlSeconds: 900, checkpointSeconds: 300 });
  clock.now = 300_000;
  expiry.check();
  expiry.check();
  const sizes = () =>
    log.pending.map(
      ({ request }) => decodeMessage(api.LeaseCheckpointRequest, request).checkpoints.length,
    );
  assert.deepEqual(sizes(), [1000]);
  log.pending.shift()!.waiter.settle(DONE);
  assert.deepEqual(sizes(), [500]);
});

test("the clearing of a checkpoint ends when its entry is applied, or refused", async () => {
  const { lessor, log, expiry } = leases({ count: 1, ttlSeconds: 10, checkpointSeconds: 2 });
  const cleared = expiry.clearCheckpoint(lessor.get(1n)!);
  const { field, request, waiter } = log.pending[0]!;
  assert.equal(field, REQUEST.leaseCheckpoint);
  const { checkpoints } = decodeMessage(api.LeaseCheckpointRequest, request);
  assert.deepEqual(checkpoints, [{ ID: 1n, remainingTTL: 0 }]);
  waiter.settle(DONE);
  await cleared;
  log.refusal = fail("tooManyRequests");
  await expiry.clearCheckpoint(lessor.get(1n)!);
});

test("a checkpoint that is proposed while an older one is being cleared still counts", async () => {
  const { lessor, log, clock, expiry } = leases({ count: 1, ttlSeconds: 10, checkpointSeconds: 2 });
  const lease = lessor.get(1n)!;
  const cleared = expiry.clearCheckpoint(lease);
  clock.now = 2000;
  expiry.check();
  log.pending.shift()!.waiter.settle(DONE);
  await cleared;
  assert.equal(expiry.hasCheckpoint(lease), true);

  const clearedAgain = expiry.clearCheckpoint(lease);
  for (const { waiter } of log.pending) waiter.settle(DONE);
  await clearedAgain;
  assert.equal(expiry.hasCheckpoint(lease), false);
});
