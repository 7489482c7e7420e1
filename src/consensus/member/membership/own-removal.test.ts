import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { RPC } from "../../../wire/proto/index.ts";

for (const cutMs of [0, 50, 700]) {
  testWith({ size: 2 })(
    `the last voter leads, although it hears nothing of its removed leader for ${cutMs} ms`,
    async ({ leader, follower, network, sleep, until }) => {
      // A removal is refused until the members have been connected for five seconds.
      await sleep(6000);
      const { lastIndex } = leader.member.raftStatus();
      network.conditions = { ...network.conditions, delayMs: [5, 5] };
      const removing = leader.call(RPC.Cluster.MemberRemove, { ID: leader.member.ids.memberId });
      await until(() => follower.member.raftStatus().lastIndex > lastIndex);
      network.cut(leader.name, follower.name);
      await sleep(cutMs);
      network.mendAll();
      await removing;
      await sleep(300);
      assert.equal(follower.member.state.members.list().length, 1);
      assert.ok(follower.member.leadership.isOwn);
      await follower.put("alone");
    },
  );
}
