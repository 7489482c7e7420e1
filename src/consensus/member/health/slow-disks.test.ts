import assert from "node:assert/strict";
import { clusterTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";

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

for (const ms of [10, 70, 220]) {
  clusterTest(`with disks of ${ms} ms, one election replaces a lost leader`, async (cluster) => {
    const { leader, followers } = cluster;
    await cluster.sleep(1000);
    const { term } = leader.member.raftStatus();
    for (const server of followers) server.diskMs = () => ms;
    cluster.isolate(leader);
    for (const { inbox } of followers) inbox.reportGone(leader.id);
    await cluster.sleep(8000);
    assert.ok(followers.some(({ member }) => member.leadership.isOwn));
    for (const { member } of followers) assert.equal(member.raftStatus().term, term + 1);
  });
}

testWith({ size: 5 })("voters do not wait for a candidate that has died", async (cluster) => {
  const { leader, followers } = cluster;
  await cluster.sleep(1000);
  const { term } = leader.member.raftStatus();
  for (const server of followers) server.diskMs = () => 10;
  cluster.isolate(leader);
  for (const { inbox } of followers) inbox.reportGone(leader.id);
  await cluster.until(() => followers.every(({ member }) => member.raftStatus().term > term));
  const candidate = followers.find(({ id, member }) => member.raftStatus().vote === id)!;
  cluster.isolate(candidate);
  await cluster.sleep(500);
  assert.ok(followers.some((one) => one !== candidate && one.member.leadership.isOwn));
});
