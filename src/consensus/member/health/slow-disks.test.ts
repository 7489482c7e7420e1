import assert from "node:assert/strict";
import { clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

for (const role of ["leader", "follower"] as const) {
  clusterTest(`a ${role} whose disk takes 5 s for each call answers at once`, async (cluster) => {
    const { leader, clock, [role]: slow } = cluster;
    slow.diskMs = () => 5000;
    for (let put = 0; put < 20; put++) {
      const begun = clock.now;
      await slow.put("a");
      assert.ok(clock.now - begun < 300);
      await cluster.sleep(1000);
    }
    assert.ok(leader.member.leadership.isOwn);
  });
}

clusterTest("a majority with a slow disk elects a leader", async (cluster) => {
  const { leader, follower, followers } = cluster;
  follower.diskMs = () => 2500;
  cluster.isolate(leader);
  await cluster.sleep(30_000);
  assert.ok(followers.some(({ member }) => member.leadership.isEstablished));
});
