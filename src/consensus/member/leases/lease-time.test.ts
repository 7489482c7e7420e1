import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { LeaseClock } from "../../../state/lease/lease-clock.ts";
import { LeaseTime, type LeaseTimeOptions } from "./lease-time.ts";

/** How much the clock of leases runs in 10 s at leader 1 of five voters and the learner 6. */
function runMs(answering: readonly bigint[], diskMonitor: object = {}): number {
  const members = [1n, 2n, 3n, 4n, 5n, 6n].map((id) => ({ id, isLearner: id === 6n }));
  const clock = new LeaseClock();
  let now = 0;
  const leaseTime = new LeaseTime({
    memberId: 1n,
    state: { lessor: { clock }, members: { list: () => members, get: () => ({}) } },
    // Raft also works over connections that the other members have opened.
    network: { activeSince: () => undefined },
    diskMonitor,
    time: { now: () => now },
    tickMs: 100,
  } as unknown as LeaseTimeOptions);
  clock.allow(0, 0);
  for (; now < 10_000; now += 100) {
    for (const id of answering) leaseTime.heartbeatAnswered(id);
    leaseTime.ticked();
  }
  return clock.at(now);
}

test("leases run out while a quorum answers heartbeats, whatever the streams show", () => {
  assert.equal(runMs([2n, 5n]), 10_000);
});

test("leases do not run out without a quorum, or while the leader waits for its disk", () => {
  assert.equal(runMs([2n, 6n]), 0);
  assert.equal(runMs([2n, 3n], { isApplyingStuck: true }), 0);
  assert.equal(runMs([2n, 3n], { refusal: fail("diskStalled") }), 0);
});
