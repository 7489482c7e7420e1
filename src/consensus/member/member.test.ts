import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../common/base/index.ts";
import { api, encodeMessage, REQUEST, RPC } from "../../wire/proto/index.ts";
import { clusterTest, testWith } from "../../../test/reliability/sim/scripted/cluster.ts";

const { KV } = RPC;
const key = bytes("a");

for (const [size, majority] of [
  [2, 2],
  [3, 2],
  [4, 3],
  [5, 3],
] as const) {
  testWith({ size })(
    `${majority} of ${size} members write and read, and fewer do not`,
    async ({ leader, followers, isolate }) => {
      const outcomes = () =>
        Promise.all([leader.outcome(KV.Put, { key }), leader.outcome(KV.Range, { key })]);
      followers.slice(majority - 1).forEach(isolate);
      assert.deepEqual(await outcomes(), ["ok", "ok"]);
      isolate(followers[0]!);
      assert.deepEqual(await outcomes(), ["timeout", "timeout"]);
      assert.equal(leader.member.hasLeader, false);
    },
  );
}

clusterTest(
  "without a leader, requests end after five seconds and two election timeouts",
  async ({ follower, isolate, sleep }) => {
    isolate(follower);
    await sleep(2500);
    const calls = [
      follower.open(KV.Put, { key }),
      follower.open(RPC.Cluster.MemberUpdate, {}),
      follower.open(KV.Range, { key }),
    ];
    await sleep(6990);
    assert.ok(calls.every(({ isOpen }) => isOpen));
    await sleep(120);
    assert.deepEqual(
      calls.map(({ outcome }) => outcome),
      ["contextDeadlineExceeded", "contextDeadlineExceeded", "timeout"],
    );
    const { pendingProposals, failedProposals, metrics } = follower.member;
    assert.deepEqual([pendingProposals, failedProposals, metrics.readIndexesFailed], [0, 1, 1]);
  },
);

clusterTest(
  "a leader that is gone is replaced at once, and what was sent to it ends",
  async ({ leader, followers, follower, isolate, sleep }) => {
    await sleep(500);
    isolate(leader);
    const writes = [follower.open(KV.Put, { key }), follower.open(RPC.Cluster.MemberUpdate, {})];
    const read = follower.open(KV.Range, { key });
    await sleep(1);
    for (const { inbox } of followers) inbox.reportGone(leader.id);
    await sleep(450);
    assert.deepEqual([read.outcome, follower.member.metrics.leaderChanges], ["ok", 2]);
    await sleep(500);
    for (const { outcome } of writes) assert.equal(outcome, "timeoutDueToLeaderFail");
  },
);

clusterTest(
  "a leader that stops hands over, and writes during the transfer succeed",
  async ({ leader, follower }) => {
    const moved = leader.member.moveLeader(follower.id);
    await Promise.all([moved, leader.put("a"), follower.put("b")]);
    await follower.stop();
    assert.notEqual(leader.member.leader, follower.id);
    assert.deepEqual(await leader.list(), ["a=", "b="]);
  },
);

clusterTest(
  "a stop ends what waits, refuses what follows, and stores what was applied",
  async ({ follower, isolate, network, sleep }) => {
    await follower.put("kept");
    isolate(follower);
    const begin = () => [
      follower.open(KV.Put, { key }),
      follower.open(KV.Range, { key }),
      follower.open(RPC.Cluster.MemberUpdate, {}),
    ];
    const waiting = begin();
    await follower.stop();
    const calls = [...waiting, ...begin()];
    await sleep(1);
    assert.deepEqual(
      calls.map(({ outcome }) => outcome),
      Array(6).fill("stopped"),
    );
    assert.equal(follower.member.db.pendingOperations, 0);
    network.mendAll();
    await follower.start();
    assert.deepEqual(await follower.list(), ["kept="]);
  },
);

testWith({ size: 3, flags: ["--snapshot-count=5", "--snapshot-catchup-entries=1"] })(
  "after a snapshot, watches, policies and peers are up to date",
  async ({ leader, follower, isolate, network, setPolicy, join, sleep }) => {
    await setPolicy("old", { prefix: "a", maxKeys: 1 });
    const watch = follower.open(RPC.Watch.Watch, { createRequest: { key } });
    await sleep(5100);
    follower.drops = () => true;
    const learner = await join();
    isolate(follower);
    await setPolicy("new", { prefix: "b", maxDelete: 0 });
    for (const name of "abcdefghijklmnop") await Promise.all([leader.put(name), sleep(20)]);
    follower.drops = () => false;
    network.mendAll();
    await sleep(1000);
    assert.equal(follower.logged("applied snapshot").length, 1);
    assert.equal(watch.answers.flatMap(({ events }) => events).length, 1);
    assert.equal(await follower.outcome(KV.Put, { key: bytes("a2") }), "maxKeys");
    assert.equal(await follower.outcome(KV.DeleteRange, { key: bytes("b") }), "maxDelete");
    assert.ok(follower.member.membership.connectedPeers().includes(learner.id));
    assert.deepEqual(await follower.inbox.hashKv(0), await leader.inbox.hashKv(0));
  },
);

testWith({ flags: ["--quota-backend-bytes=500000", "--compact-on-low-space=false"] })(
  "a write that finds the quota spent when it is applied raises the alarm",
  async ({ leader }) => {
    const request = encodeMessage(api.PutRequest, { key, value: new Uint8Array(600_000) });
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const { member } = leader;
    member.propose(REQUEST.put, request, {
      settle: ({ error }) => resolve([error, member.state.alarms.hasNoSpace]),
      fail: reject,
    });
    assert.deepEqual(await promise, ["noSpace", true]);
  },
);

for (const isPriority of [false, true]) {
  testWith({ flags: [`--feature-gates=PriorityRequest=${isPriority}`] })(
    `requests are refused above 5,000 unapplied entries${isPriority ? ", and revokes above 10,000" : ""}`,
    async ({ leader }) => {
      const { state, committedIndex } = leader.member;
      const applied = state.appliedIndex;
      for (const [gap, takesPut, takesRevoke] of [
        [5000, true, true],
        [5001, false, isPriority],
        [10_000, false, isPriority],
        [10_001, false, false],
      ] as const) {
        state.appliedIndex = committedIndex - gap;
        const calls = [leader.open(KV.Put, { key }), leader.open(RPC.Lease.LeaseRevoke, {})];
        assert.deepEqual(
          calls.map(({ isOpen }) => isOpen),
          [takesPut, takesRevoke],
        );
      }
      state.appliedIndex = applied;
    },
  );
}

clusterTest(
  "a member that starts without a quorum serves as soon as there is one",
  async ({ follower, isolate, network, sleep }) => {
    await follower.stop();
    isolate(follower);
    const started = follower.start().then(() => "serves");
    assert.equal(await Promise.race([started, sleep(8000)]), undefined);
    network.mendAll();
    assert.equal(await Promise.race([started, sleep(1000)]), "serves");
  },
);
