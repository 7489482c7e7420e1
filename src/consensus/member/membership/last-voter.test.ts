/** The leader of two voters is removed. `leader-removal.test.ts` has the other cases. */
import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { RPC } from "../../../wire/proto/index.ts";

testWith({ size: 2, flags: ["--strict-reconfig-check=false"] })(
  "the last voter serves although it misses the last messages of a removed leader",
  async ({ leader, follower, isolate }) => {
    const { lastIndex } = leader.member.raftStatus();
    follower.drops = ({ commit }) => commit > lastIndex;
    await leader.call(RPC.Cluster.MemberRemove, { ID: leader.id });
    isolate(leader);
    await follower.put("afterwards");
  },
);

testWith({ size: 2 })(
  "the last voter lets a leader end that did not hand over",
  async (cluster) => {
    const { leader, follower, sleep } = cluster;
    await leader.member.membership.propose({ kind: "remove", id: leader.id });
    await sleep(20);
    const writing = follower.put("meanwhile");
    await sleep(830);
    assert.ok(!follower.member.leadership.isOwn);
    await sleep(300);
    assert.ok(follower.member.leadership.isOwn);
    await writing;
  },
);
