import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { EMPTY_BYTES, textToBytes } from "../../../common/base/index.ts";
import { CONF_CHANGE_TYPE, fail, REQUEST, RPC } from "../../../wire/proto/index.ts";
import { recorder } from "../testkit.ts";
import { lateProposalMs } from "../timeouts.ts";
import { LostProposals } from "./lost-proposals.ts";
import { MemberChanges } from "./member-changes.ts";
import { Proposals } from "./proposals.ts";

const UNKNOWN = [fail("timeoutDueToLeaderFail").message];

/** A follower in term 1 that has applied its whole log. */
function newFollower() {
  const is = { now: 0, appliedTerm: 1, appliedIndex: 10, lastIndex: 10 };
  const timeouts = { timeoutMs: 7000, timeoutOf: () => fail("timeout") };
  const sizes = { member: 1, firstSequence: 0, requestBytesMax: 100, slowMs: Infinity };
  const proposals = new Proposals({ ...timeouts, ...sizes, wallMs: () => 0 });
  const changes = new MemberChanges(timeouts);
  const time = { now: () => is.now };
  const parts = { state: is, node: is, time, proposals, changes };
  const lost = new LostProposals({ ...parts, electionMs: 1000 });
  /** Without a term the request is only gathered. */
  const put = (term?: number): string[] => {
    const waiter = recorder();
    proposals.add(REQUEST.put, EMPTY_BYTES, waiter, is.now);
    if (term !== undefined) proposals.offer({ term, leads: false }, () => undefined);
    return waiter.told;
  };
  const next = (change: Partial<typeof is>): void => {
    Object.assign(is, change);
    lost.check();
  };
  next({});
  next({ now: 1000 });
  return { put, next, changes, lost };
}

test("a new term ends the requests of earlier terms, and no others", () => {
  const { put, next, changes } = newFollower();
  const removal = recorder();
  const change = { id: 1n, type: CONF_CHANGE_TYPE.removeNode, nodeId: 2n, context: EMPTY_BYTES };
  changes.add(change, { ...removal, settle: () => {} }, 0);
  changes.offer(1, () => undefined);
  const [old, current, gathered] = [put(1), put(2), put()];
  next({ appliedTerm: 2, appliedIndex: 11, lastIndex: 11 });
  next({ now: 1300 });
  assert.deepEqual([old, removal.told, current, gathered], [UNKNOWN, UNKNOWN, [], []]);
});

test("a request is not given up while the new leader may still take it, or has it in the log", () => {
  const { put, next } = newFollower();
  const told = put(1);
  next({ appliedTerm: 2, appliedIndex: 11, lastIndex: 11 });
  next({ now: 1000 + lateProposalMs(1000), lastIndex: 15 });
  next({ now: 3000 });
  assert.deepEqual(told, []);
  next({ appliedIndex: 15, lastIndex: 20 });
  assert.deepEqual(told, UNKNOWN);
});

test("a request whose entry may have come within a snapshot ends, and later ones do not", () => {
  const { put, next, lost } = newFollower();
  const before = put(1);
  lost.snapshotInstalled();
  const after = put(1);
  next({ appliedIndex: 90, lastIndex: 90 });
  assert.deepEqual(before, []);
  next({ now: 1300 });
  assert.deepEqual([before, after], [[fail("timeout").message], []]);
});

clusterTest("a write that a brief cut loses times out, and delays no other", async (cluster) => {
  const { leader, follower, network, clock, isolate, sleep } = cluster;
  const [begun, { term }] = [clock.now, leader.member.raftStatus()];
  isolate(leader);
  const lost = follower.open(RPC.KV.Put, { key: textToBytes("lost") });
  await sleep(300);
  network.mendAll();
  await follower.put("later");
  assert.ok(clock.now - begun < 500, "the later write does not wait");
  await lost.over;
  assert.equal(Math.round((clock.now - begun) / 1000), 7);
  assert.equal(lost.outcome, "timeoutDueToConnectionLost");
  assert.equal(leader.member.raftStatus().term, term);
  assert.deepEqual(await follower.list(), ["later="]);
});
