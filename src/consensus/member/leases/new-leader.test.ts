import assert from "node:assert/strict";
import { clusterTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { MESSAGE_TYPE, type Message, RPC } from "../../../wire/proto/index.ts";

const { LeaseGrant, LeaseTimeToLive } = RPC.Lease;
const ID = 1n;

const secondsLeft = async (server: Server): Promise<number> =>
  (await server.call(LeaseTimeToLive, { ID })).TTL;

const hasLease = ({ member }: Server): boolean => member.state.lessor.get(ID) !== undefined;

// Raft checks its quorum once in each election timeout, so the moment of the fault matters.
for (const ms of [1000, 1300, 1600]) {
  clusterTest(
    `a renewal by a leader that was taken for dead at ${ms} ms holds`,
    async (cluster) => {
      const { leader, followers, follower, clock, sleep } = cluster;
      await leader.call(LeaseGrant, { ID, TTL: 5 });
      await sleep(ms);
      // A firewall refuses the followers' connections, and tells the leader nothing.
      leader.drops = () => true;
      for (const one of followers) one.drops = ({ from }) => from === leader.id;
      for (const { inbox } of followers) inbox.reportGone(leader.id);
      let renewedAt = 0;
      for (; hasLease(follower); await sleep(10)) {
        if (leader.member.renewals.renewAtOnce(ID) !== undefined) renewedAt = clock.now;
      }
      assert.ok(renewedAt > 0 && clock.now >= renewedAt + 5000, `${clock.now - renewedAt} ms`);
    },
  );
}

clusterTest(
  "a renewal holds although the leader's heartbeats were answered late",
  async (cluster) => {
    const { leader, followers, follower, clock, sleep } = cluster;
    await leader.call(LeaseGrant, { ID, TTL: 5 });
    const held: Message[] = [];
    leader.drops = (m) => m.type === MESSAGE_TYPE.heartbeatResp && held.push(m) > 0;
    await sleep(500);
    leader.drops = (m) => !held.includes(m);
    for (const one of followers) one.drops = ({ from }) => from === leader.id;
    for (const { inbox } of followers) inbox.reportGone(leader.id);
    for (const [i, m] of held.entries()) clock.after(300 * i, () => leader.inbox.receive(m));
    let renewedAt = 0;
    for (; hasLease(follower); await sleep(10)) {
      if (leader.member.renewals.renewAtOnce(ID) !== undefined) renewedAt = clock.now;
    }
    assert.ok(clock.now >= renewedAt + 5000, `${clock.now - renewedAt} ms`);
  },
);

/** The first checkpoint of a lease is due after 300 s. Rare ticks make that wait cheap. */
const checkpointTest = testWith({
  size: 3,
  flags: [
    "--feature-gates=LeaseCheckpoint=true",
    "--heartbeat-interval=1000",
    "--election-timeout=5000",
  ],
});

checkpointTest("a checkpoint that is under way does not undo a renewal", async (cluster) => {
  const { leader, follower, followers, sleep, until } = cluster;
  await leader.call(LeaseGrant, { ID, TTL: 400 });
  await sleep(299_000);
  for (const one of followers) one.diskMs = () => 100;
  await until(() => leader.member.pendingProposals > 0);
  const { renewals } = leader.member;
  assert.equal(renewals.renewAtOnce(ID) ?? (await renewals.renew(ID)), 400);
  await leader.member.moveLeader(follower.id);
  assert.ok((await secondsLeft(follower)) >= 399);
});

checkpointTest("a renewal fails if its checkpoint cannot be cleared", async (cluster) => {
  const { leader, followers, sleep } = cluster;
  await leader.call(LeaseGrant, { ID, TTL: 400 });
  await sleep(302_000);
  for (const one of followers) one.diskMs = () => 60_000;
  assert.notEqual(await leader.member.renewals.renew(ID), 400);
});

checkpointTest("a checkpoint outlasts any number of leaders (etcd #17132)", async (cluster) => {
  await cluster.leader.call(LeaseGrant, { ID, TTL: 400 });
  await cluster.sleep(302_000);
  for (let count = 0; count < 4; count++) {
    const { leader } = cluster;
    await leader.stop();
    await leader.start();
    assert.ok((await secondsLeft(leader)) <= 105);
  }
});

testWith({ size: 3, flags: ["--feature-gates=LeaseCheckpoint=true"] })(
  "the renewals of one stream clear their checkpoints together, and hold up no other stream",
  async (cluster) => {
    const { leader, follower, servers, sleep, until } = cluster;
    const ids = Array.from({ length: 200 }, (_, i) => BigInt(i + 2));
    await Promise.all(ids.map((id) => leader.call(LeaseGrant, { ID: id, TTL: 600 })));
    // After a restart, each long lease counts as having a checkpoint.
    await sleep(500);
    await follower.stop();
    await follower.start();
    await leader.member.moveLeader(follower.id);
    await leader.call(LeaseGrant, { ID, TTL: 5 });
    for (const server of servers) server.diskMs = () => 100;
    const before = follower.member.committedIndex;
    const many = leader.open(RPC.Lease.LeaseKeepAlive);
    const other = leader.open(RPC.Lease.LeaseKeepAlive);
    for (const id of [...ids, ID]) many.write({ ID: id });
    other.write({ ID });
    await sleep(50);
    assert.deepEqual([many.sent.length, other.sent.length], [0, 1]);
    await until(() => many.sent.length > ids.length);
    assert.equal(many.answers.at(-1)!.TTL, 5);
    assert.ok(follower.member.committedIndex - before <= 2);
  },
);

testWith({ size: 1, flags: ["--feature-gates=LeaseCheckpoint=true"] })(
  "renewals that come too late leave the checkpoints, by which a new leader would end the leases",
  async ({ leader, sleep, until }) => {
    const { renewals, state } = leader.member;
    await Promise.all([1n, 2n].map((id) => leader.call(LeaseGrant, { ID: id, TTL: 305 })));
    const lease = state.lessor.get(2n)!;
    await sleep(304_000);
    await until(() => state.lessor.isExpired(lease, leader.time.now()));
    assert.deepEqual(await renewals.renewTogether([1n, 2n]), []);
    await until(() => !hasLease(leader));
    assert.ok(lease.remainingSeconds > 0);
  },
);
