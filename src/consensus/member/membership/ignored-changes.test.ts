import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { ENTRY_TYPE, MESSAGE_TYPE } from "../../raft/index.ts";

/** A change is refused until the members have been connected for five seconds. */
const CONNECTED_MS = 6000;
const LEARNER = { peerURLs: ["http://new:2380"], isLearner: true };

/** Like etcd with an unapplied change, the leader logs an empty entry for the next `count` changes. */
function ignoreChanges({ leader }: Cluster, count: number): void {
  leader.drops = ({ type, entries }) => {
    const isChange = type === MESSAGE_TYPE.prop && entries[0]!.type !== ENTRY_TYPE.normal;
    if (isChange && count-- > 0)
      Object.assign(entries[0]!, { type: ENTRY_TYPE.normal, data: new Uint8Array() });
    return false;
  };
}

testWith({ size: 3 })("changes that the leader has ignored are proposed again", async (cluster) => {
  const { follower, sleep } = cluster;
  await sleep(CONNECTED_MS);
  ignoreChanges(cluster, 2);
  const { member, members } = await follower.call(RPC.Cluster.MemberAdd, LEARNER);
  assert.equal(members.length, 4);
  ignoreChanges(cluster, 1);
  const removed = await follower.call(RPC.Cluster.MemberRemove, { ID: member!.ID });
  assert.equal(removed.members.length, 3);
});

testWith({ size: 3 })("a change that is always ignored times out, and stops", async (cluster) => {
  const { leader, follower, clock, sleep } = cluster;
  await sleep(CONNECTED_MS);
  ignoreChanges(cluster, Infinity);
  const begun = clock.now;
  assert.equal(await follower.outcome(RPC.Cluster.MemberAdd, LEARNER), "timeout");
  assert.ok(clock.now - begun < 7200);
  await sleep(100);
  ignoreChanges(cluster, 0);
  await sleep(10_000);
  assert.equal(leader.member.state.members.list().length, 3);
});

testWith({ size: 3 })("an addition that is only slow enters the log once", async (cluster) => {
  const { leader, follower, network, sleep } = cluster;
  await sleep(CONNECTED_MS);
  network.conditions = { ...network.conditions, delayMs: [300, 300], lateOneIn: 1e9 };
  const { lastIndex } = leader.member.raftStatus();
  await follower.call(RPC.Cluster.MemberAdd, LEARNER);
  await sleep(3000);
  assert.equal(leader.member.raftStatus().lastIndex, lastIndex + 1);
});
