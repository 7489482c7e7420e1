import assert from "node:assert/strict";
import { test } from "node:test";
import { fail, MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { LeaseClock } from "../../../state/lease/lease-clock.ts";
import { message } from "../../raft/index.ts";
import { LeaseTime, type LeaseTimeOptions } from "./lease-time.ts";

const ANSWER = message({ type: MESSAGE_TYPE.heartbeatResp, to: 1n, term: 2 });
const node = { status: () => ({ term: 2 }) };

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
    node,
    diskMonitor,
    time: { now: () => now },
    tickMs: 100,
  } as unknown as LeaseTimeOptions);
  clock.allow(0, 0);
  for (; now < 10_000; now += 100) {
    for (const from of answering) leaseTime.heartbeatAnswered({ ...ANSWER, from });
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

/** Member 1 at the time 5000. */
function leaderOf(others: readonly object[]): LeaseTime {
  const members = { list: () => [{ id: 1n }, ...others], get: () => ({}) };
  return new LeaseTime({
    memberId: 1n,
    state: { lessor: { clock: new LeaseClock() }, members },
    node,
    diskMonitor: {},
    time: { now: () => 5000 },
    tickMs: 100,
    electionMs: 1000,
  } as unknown as LeaseTimeOptions);
}

for (const [claim, fields, counts] of [
  ["a prompt answer counts", { logTerm: 4900 }, true],
  ["an answer without a time counts", {}, true],
  ["a late answer does not count", { logTerm: 4250 }, false],
  ["an answer of an earlier term does not count", { term: 1, logTerm: 4900 }, false],
] as const) {
  test(`${claim} toward a renewal without a quorum round`, () => {
    const leaseTime = leaderOf([{ id: 2n }]);
    leaseTime.heartbeatAnswered({ ...ANSWER, from: 2n, ...fields });
    leaseTime.ticked();
    assert.equal(leaseTime.hasHeardQuorum, counts);
  });
}

test("a renewal without a quorum round needs a majority of any number of voters", () => {
  for (let voters = 1; voters <= 7; voters++) {
    const learner = { id: 9n, isLearner: true };
    const others = Array.from({ length: voters - 1 }, (_, i) => ({ id: BigInt(i + 2) }));
    const leaseTime = leaderOf([learner, ...others]);
    for (const [answered, { id }] of [learner, ...others].entries()) {
      leaseTime.heartbeatAnswered({ ...ANSWER, from: id });
      leaseTime.ticked();
      assert.equal(leaseTime.hasHeardQuorum, 2 * (1 + answered) > voters);
    }
  }
});
