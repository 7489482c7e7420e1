import assert from "node:assert/strict";
import { type Cluster, clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";

/** Writes once a second, and resolves to the names of the leaders in that time, in their order. */
async function leadersDuring(cluster: Cluster, seconds: number): Promise<string[]> {
  const names: string[] = [];
  for (let tenth = 0; tenth < 10 * seconds; tenth++) {
    const { leader } = cluster;
    if (leader !== undefined && leader.name !== names.at(-1)) names.push(leader.name);
    if (tenth % 10 === 0) leader?.open(RPC.KV.Put, { key: textToBytes("k") });
    await cluster.sleep(100);
  }
  return names;
}

clusterTest("a follower hands over once, to the plain voter that runs", async (cluster) => {
  const { leader, follower: plain, followers } = cluster;
  leader.role = "follower";
  await followers[1]!.stop();
  assert.deepEqual(await leadersDuring(cluster, 80), [leader.name, plain.name]);
});

clusterTest("a follower leads for as long as the plain voter's disk is slow", async (cluster) => {
  const { leader: plain, followers } = cluster;
  for (const server of followers) server.role = "follower";
  plain.diskMs = () => 9000;
  const [, successor, ...later] = await leadersDuring(cluster, 150);
  assert.deepEqual(later, []);
  plain.diskMs = () => 0.1;
  assert.deepEqual(await leadersDuring(cluster, 30), [successor, plain.name]);
});

for (const at of [0, 1]) {
  clusterTest(`a stalled leader passes over the follower in place ${at}`, async (cluster) => {
    const { leader, followers } = cluster;
    followers[at]!.role = "follower";
    leader.diskMs = () => 60_000;
    assert.deepEqual(await leadersDuring(cluster, 30), [leader.name, followers[1 - at]!.name]);
  });
}

for (const isBehind of [false, true]) {
  const successor = isBehind ? "follower, if the plain voter lags" : "plain voter";
  clusterTest(`a leader that stops hands over to the ${successor}`, async (cluster) => {
    const { leader, follower, followers } = cluster;
    const plain = followers[1]!;
    follower.role = "follower";
    plain.drops = () => isBehind;
    await leader.put("k");
    await cluster.sleep(50);
    await leader.stop();
    assert.equal(leader.member.leader, (isBehind ? follower : plain).id);
  });
}
