import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, textToBytes } from "../../../common/base/index.ts";
import { fail, InternalRequest, REQUEST, STAMP_BYTES } from "../../../wire/proto/index.ts";
import type { Applied } from "../../../state/apply/index.ts";
import type { Refusal } from "../../raft/index.ts";
import { recorder } from "../testkit.ts";
import { Proposals } from "./proposals.ts";

const TIMEOUT_MS = 7000;
const WALL_MS = 1_700_000_000_000;

function newProposals(requestBytesMax = 1000): Proposals {
  return new Proposals({
    member: 7,
    firstSequence: 100,
    requestBytesMax,
    wallMs: () => WALL_MS,
    timeoutMs: TIMEOUT_MS,
    slowMs: 100,
    timeoutOf: () => fail("timeoutDueToLeaderFail"),
  });
}

/** What is offered to raft at once, by the leader of a term. */
function take(proposals: Proposals, term = 2): Uint8Array[] {
  let taken: Uint8Array[] = [];
  proposals.offer({ term, leads: true }, (datas) => {
    taken = datas;
    return undefined;
  });
  return taken;
}

const APPLIED: Applied = { error: undefined, message: textToBytes("reply") };

test("a proposal is answered by the id in its entry, once", () => {
  const proposals = newProposals();
  const waiter = recorder();
  assert.equal(proposals.add(REQUEST.put, textToBytes("p"), waiter, 0), undefined);
  const [entry] = take(proposals);
  const { member, sequence } = new InternalRequest().decode(entry!);
  assert.ok(proposals.has(member, sequence));
  proposals.settle(member, sequence, APPLIED, EMPTY_BYTES);
  proposals.settle(member, sequence, APPLIED, EMPTY_BYTES);
  assert.deepEqual(waiter.told, ["settled well"]);
  assert.equal(proposals.pendingCount, 0);
});

test("of more than one write takes, long requests wait in order and short ones pass them", () => {
  const proposals = newProposals(4_000_000);
  for (const size of [1_500_000, 600_000, 3_000_000, 10]) {
    assert.equal(proposals.add(REQUEST.put, new Uint8Array(size), undefined, 0), undefined);
  }
  const taken: number[][] = [];
  while (proposals.hasGathered) {
    taken.push(take(proposals).map((data) => Math.round(data.length / 100_000)));
  }
  assert.deepEqual(taken, [[15, 0], [6], [30]]);
});

test("a short request that does not fit into a write is not passed", () => {
  const proposals = newProposals(4_000_000);
  for (const size of [2_090_000, 10_000, 10])
    proposals.add(REQUEST.put, new Uint8Array(size), undefined, 0);
  assert.deepEqual([take(proposals).length, take(proposals).length], [1, 2]);
});

test("an entry of another member settles nobody here", () => {
  const proposals = newProposals();
  const waiter = recorder();
  proposals.add(REQUEST.put, textToBytes("p"), waiter, 0);
  const { sequence } = new InternalRequest().decode(take(proposals)[0]!);
  assert.ok(!proposals.has(8, sequence));
  proposals.settle(8, sequence, APPLIED, EMPTY_BYTES);
  assert.deepEqual(waiter.told, []);
});

test("a request above the size limit is refused before it is proposed", () => {
  const proposals = newProposals(50);
  const refusal = proposals.add(REQUEST.put, new Uint8Array(51), recorder(), 0);
  assert.equal(refusal?.message, "etcdserver: request is too large");
  assert.ok(!proposals.hasGathered);
});

test("the 100,001st waiting proposal is refused, and capacity comes back with answers", () => {
  const proposals = newProposals();
  const request = textToBytes("p");
  for (let i = 0; i < 100_000; i++) proposals.add(REQUEST.put, request, recorder(), 0);
  const refused = () => proposals.add(REQUEST.put, request, recorder(), 0)?.message;
  assert.equal(refused(), "etcdserver: too many requests");
  const { member, sequence } = new InternalRequest().decode(take(proposals)[0]!);
  proposals.settle(member, sequence, APPLIED, EMPTY_BYTES);
  assert.equal(refused(), undefined);
});

test("proposals time out in order of their arrival, and hear why", () => {
  const proposals = newProposals();
  const [first, second] = [recorder(), recorder()];
  proposals.add(REQUEST.put, textToBytes("a"), first, 0);
  proposals.add(REQUEST.put, textToBytes("b"), second, 1000);
  take(proposals);
  proposals.expire(TIMEOUT_MS);
  assert.deepEqual(first.told, [fail("timeoutDueToLeaderFail").message]);
  assert.deepEqual(second.told, []);
  assert.equal(proposals.failed, 1);
});

test("what waited for a leader in vain fails as etcd's library does, and is never proposed", () => {
  const proposals = newProposals();
  const [first, second] = [recorder(), recorder()];
  proposals.add(REQUEST.put, textToBytes("a"), first, 0);
  proposals.add(REQUEST.put, textToBytes("b"), second, 1000);
  proposals.expire(TIMEOUT_MS);
  assert.deepEqual(first.told, ["context deadline exceeded"]);
  assert.equal(take(proposals).length, 1);
  assert.deepEqual(second.told, []);
});

test("what raft drops has failed", () => {
  const proposals = newProposals();
  const waiter = recorder();
  proposals.add(REQUEST.put, textToBytes("a"), waiter, 0);
  proposals.offer({ term: 2, leads: true }, () => "proposal dropped" as Refusal);
  assert.deepEqual(waiter.told, ["raft proposal dropped"]);
  assert.equal(proposals.pendingCount, 0);
});

test("what a leader proposes by its own knowledge is not handed to another, nor kept for later", () => {
  for (const position of [
    { term: 2, leads: false },
    { term: 4, leads: true },
  ]) {
    const proposals = newProposals();
    const [revoke, put] = [recorder(), recorder()];
    proposals.add(REQUEST.leaseRevoke, textToBytes("r"), revoke, 0, 2);
    proposals.add(REQUEST.put, textToBytes("p"), put, 0);
    let taken = 0;
    proposals.offer(position, (datas) => {
      taken = datas.length;
      return undefined;
    });
    assert.equal(taken, 1);
    assert.deepEqual(revoke.told, [fail("notLeader").message]);
    assert.deepEqual(put.told, []);
  }
});

test("with a stalled disk, only a request that was never proposed gets a refusal", () => {
  const proposals = newProposals();
  const [proposed, gathered] = [recorder(), recorder()];
  proposals.add(REQUEST.put, textToBytes("a"), proposed, 0);
  take(proposals);
  proposals.add(REQUEST.put, textToBytes("b"), gathered, 0);
  proposals.abandon(fail("diskStalled"));
  assert.deepEqual(proposed.told, [fail("timeout").message]);
  assert.deepEqual(gathered.told, [fail("diskStalled").message]);
  assert.deepEqual([take(proposals), proposals.pendingCount], [[], 0]);
});

test("ids are the member's part and a counter (etcd pkg/idutil)", () => {
  const proposals = newProposals();
  assert.equal(proposals.nextId(), (7n << 48n) | 101n);
  assert.equal(proposals.nextId(), (7n << 48n) | 102n);
});

test("only a proposal that took long is reported as slow, before its answer", () => {
  const proposals = newProposals();
  const { told, ...waiter } = recorder();
  const wasSlow = (ms: number) => told.push(`slow: ${ms} ms`);
  for (const now of [0, 50])
    proposals.add(REQUEST.put, textToBytes("x"), { ...waiter, wasSlow }, now);
  const ids = take(proposals).map((data) => new InternalRequest().decode(data));
  proposals.nowMs = 101;
  for (const { member, sequence } of ids) {
    proposals.settle(member, sequence, APPLIED, EMPTY_BYTES);
  }
  assert.deepEqual(told, ["slow: 101 ms", "settled well", "settled well"]);
});

test("an entry gets the time of its proposal, which does not count towards its limit", () => {
  const addTo = (proposals: Proposals) => proposals.add(REQUEST.put, EMPTY_BYTES, undefined, 0);
  const proposals = newProposals();
  addTo(proposals);
  const [entry] = take(proposals);
  assert.equal(new InternalRequest().decode(entry!).timeMs, WALL_MS);
  const bytes = entry!.length - STAMP_BYTES;
  assert.equal(addTo(newProposals(bytes)), undefined);
  assert.equal(addTo(newProposals(bytes - 1)), fail("requestTooLarge"));
});

test("nothing is added while more than 128 MiB wait to be proposed", () => {
  const proposals = newProposals(Infinity);
  const add = (request: Uint8Array) => proposals.add(REQUEST.put, request, recorder(), 0);
  const half = new Uint8Array(2 ** 26);
  assert.deepEqual(
    [add(half), add(half), add(EMPTY_BYTES)],
    [undefined, undefined, fail("tooManyRequests")],
  );
  take(proposals);
  assert.equal(add(half), undefined);
  proposals.expire(TIMEOUT_MS);
  assert.equal(add(EMPTY_BYTES), undefined);
});

test("a follower forwards 8 MiB of long requests, and more as those are settled or lost", () => {
  const proposals = newProposals(4_000_000);
  const forward = (...sizes: number[]): number => {
    for (const size of sizes) proposals.add(REQUEST.put, new Uint8Array(size), undefined, 0);
    let count = 0;
    for (let pass = 0; pass < 20; pass++) {
      proposals.offer({ term: 2, leads: false }, (datas) => void (count += datas.length));
    }
    return count;
  };
  assert.equal(forward(...Array(20).fill(1_500_000)), 6);
  assert.equal(forward(10), 1);
  proposals.settle(7, 101, APPLIED, EMPTY_BYTES);
  assert.equal(forward(), 1);
  proposals.failBefore(3, fail("timeout"));
  assert.equal(forward(), 6);
});

test("4,000 requests are proposed at a time, and the others as those are applied", () => {
  const proposals = newProposals();
  for (let i = 0; i < 6000; i++) proposals.add(REQUEST.put, EMPTY_BYTES, undefined, 0);
  assert.deepEqual([take(proposals).length, take(proposals).length], [4000, 0]);
  proposals.settle(7, 101, APPLIED, EMPTY_BYTES);
  assert.equal(take(proposals).length, 1);
});

test("the revoke of an expired lease does not wait behind a queue of puts", () => {
  const proposals = newProposals();
  for (let i = 0; i < 9000; i++) proposals.add(REQUEST.put, EMPTY_BYTES, undefined, 0);
  proposals.add(REQUEST.leaseRevoke, EMPTY_BYTES, undefined, 0, 2);
  assert.equal(new InternalRequest().decode(take(proposals).at(-1)!).sequence, 9101);
});

test("a leader's own request fails if it has stepped down within its term", () => {
  const proposals = newProposals();
  const waiter = recorder();
  proposals.add(REQUEST.leaseRevoke, EMPTY_BYTES, waiter, 0, 2);
  proposals.offer({ term: 2, leads: false }, () => assert.fail("proposed"));
  assert.deepEqual(waiter.told, [fail("notLeader").message]);
});

test("requests whose callers have left are dropped together, once one has gathered for long", () => {
  const proposals = newProposals();
  const add = (now: number) => {
    const waiter = { ...recorder(), hasLeft: () => true };
    proposals.add(REQUEST.put, textToBytes("p"), waiter, now);
    return waiter.told;
  };
  const proposed = add(0);
  take(proposals);
  const [old, recent] = [add(0), add(900)];
  proposals.expire(1000);
  assert.deepEqual([proposed.length, old.length, recent.length], [0, 1, 1]);
  add(1000);
  proposals.expire(1100);
  assert.deepEqual([take(proposals).length, proposals.pendingCount], [1, 2]);
});
