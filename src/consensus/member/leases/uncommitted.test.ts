/** Leases at a leader whose entries are not committed. */
import assert from "node:assert/strict";
import { clusterTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { MESSAGE_TYPE, RPC } from "../../../wire/proto/index.ts";

const { LeaseGrant, LeaseTimeToLive } = RPC.Lease;
const ID = 1n;

const secondsLeft = async (server: Server): Promise<number> =>
  (await server.call(LeaseTimeToLive, { ID })).TTL;

const hasLease = ({ member }: Server): boolean => member.state.lessor.get(ID) !== undefined;

clusterTest(
  "a lease is not reported as gone while a new leader could revive it",
  async (cluster) => {
    const { leader, followers, follower, sleep } = cluster;
    await leader.call(LeaseGrant, { ID, TTL: 2 });
    await sleep(100);
    for (const one of followers) one.drops = ({ type }) => type === MESSAGE_TYPE.app;
    await sleep(4000);
    assert.deepEqual([await secondsLeft(leader), await secondsLeft(follower)], [0, 0]);
  },
);

testWith({ size: 3, hasShortSlices: true })(
  "a leader that is elected again while it counts its leases begins anew",
  async ({ leader, follower, sleep }) => {
    await leader.call(LeaseGrant, { ID, TTL: 2 });
    await sleep(100);
    const turn = Promise.withResolvers<void>();
    const { nextTurn } = follower.time;
    const lease = follower.member.state.lessor.get(ID)!;
    follower.time.nextTurn = () =>
      Number.isFinite(lease.expiresAt) ? turn.promise.then(nextTurn) : nextTurn();
    const lastTerm = leader.member.raftStatus().term + 3;
    follower.drops = ({ type, term }) => type === MESSAGE_TYPE.appResp && term === lastTerm;
    for (const to of [follower, leader, follower]) {
      assert.equal(await leader.member.moveLeader(to.id), undefined);
      await sleep(50);
    }
    turn.resolve();
    await sleep(50);
    assert.ok(!follower.member.leadership.isEstablished, "nothing is committed in this term");
    assert.ok(!follower.member.state.lessor.isPrimary, "the deadlines are of an earlier term");
    follower.drops = () => false;
    await sleep(5000);
    assert.ok(!hasLease(follower));
  },
);
