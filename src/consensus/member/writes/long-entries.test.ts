/** Raft goes on while long entries keep later ones waiting in the applier. */
import assert from "node:assert/strict";
import { MESSAGE_TYPE, RPC } from "../../../wire/proto/index.ts";
import { prolongEntries } from "../../../../test/reliability/sim/long-entries.ts";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const busyTest = testWith({
  size: 3,
  hasShortSlices: true,
  flags: ["--strict-reconfig-check=false", "--snapshot-count=5", "--snapshot-catchup-entries=1"],
});

const LEARNER = { peerURLs: ["http://absent:2380"], isLearner: true };

/** Keeps the server in its next request until the result is called. */
function keepBusy({ member, time }: Server): () => void {
  let isBusy = true;
  time.nextTurn = () => time.sleep(isBusy ? 1 : 0.01);
  prolongEntries(member.state, () => isBusy);
  return () => (isBusy = false);
}

for (const later of ["MemberPromote", "MemberRemove"] as const) {
  busyTest(`an addition that waits does not undo the ${later} in a snapshot`, async (cluster) => {
    const { leader, follower, join, sleep, until } = cluster;
    const release = keepBusy(follower);
    await leader.put("long");
    const { id } = await join();
    // By then the leader no longer keeps entries for the learner.
    await sleep(1100);
    follower.drops = ({ type }) => type === MESSAGE_TYPE.app;
    await leader.call(RPC.Cluster[later], { ID: id });
    const missed = follower.member.raftLog.lastIndex + 1;
    while (leader.member.raftLog.firstIndex <= missed) await leader.put("a");
    follower.drops = () => false;
    await until(() => follower.member.raftLog.firstIndex > missed);
    release();
    await follower.list();
    const [ours, theirs] = [follower, leader].map(({ member }) => member.raftStatus());
    assert.deepEqual(ours!.configuration, theirs!.configuration);
  });
}

for (const at of ["leader", "follower"] as const) {
  busyTest(
    `a change at the ${at} may follow one that the leader has yet to apply`,
    async (cluster) => {
      const { leader, follower, sleep } = cluster;
      const release = keepBusy(leader);
      await follower.put("long");
      const { member } = await follower.call(RPC.Cluster.MemberAdd, LEARNER);
      const removal = cluster[at].outcome(RPC.Cluster.MemberRemove, { ID: member!.ID });
      await sleep(250);
      release();
      assert.equal(await removal, "ok");
    },
  );
}

busyTest("a follower's read sees a write that the leader has yet to apply", async (cluster) => {
  const { leader, followers, sleep } = cluster;
  const [writer, reader] = followers as [Server, Server];
  keepBusy(leader);
  reader.drops = ({ type }) => type === MESSAGE_TYPE.app;
  await writer.put("long");
  const reading = reader.list();
  await sleep(50);
  reader.drops = () => false;
  assert.equal((await reading).length, 1);
});
