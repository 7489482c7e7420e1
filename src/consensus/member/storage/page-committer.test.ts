import assert from "node:assert/strict";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { type Cluster, clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

/** A little more than the interval of commits. All times here are simulated. */
const STEP_MS = 125;

const commitsOf = ({ member }: Server): number => member.metrics.storage.commit.count;
const syncsOf = ({ member }: Server): number => member.metrics.storage.logSync.count;

clusterTest("under steady writes, each file has a write after one interval", async (cluster) => {
  const { leader, servers, sleep } = cluster;
  for (let step = 0; step < 20; step++) {
    const expected = servers.map((server) => commitsOf(server) + 1);
    await leader.put("key");
    await sleep(STEP_MS);
    assert.ok(servers.every((server, at) => commitsOf(server) >= expected[at]!));
    for (const { member } of servers) assert.equal(member.db.pendingOperations, 0);
  }
});

/** What all members do for a call and in the step after it, without the heartbeats of the timer. */
async function costOf({ servers, sleep }: Cluster, call: () => Promise<unknown>) {
  const sum = (of: typeof commitsOf): number => servers.reduce((all, one) => all + of(one), 0);
  const [commits, syncs] = [sum(commitsOf), sum(syncsOf)];
  let messages = 0;
  for (const server of servers) {
    server.drops = ({ type, context }) => {
      const isBeat = type === MESSAGE_TYPE.heartbeat || type === MESSAGE_TYPE.heartbeatResp;
      if (!isBeat || context.length > 0) messages++;
      return false;
    };
  }
  await call();
  await sleep(STEP_MS);
  return { commits: sum(commitsOf) - commits, syncs: sum(syncsOf) - syncs, messages };
}

clusterTest("a lone write and a lone read cost this much", async (cluster) => {
  const { leader, follower } = cluster;
  await cluster.sleep(1000);
  const costs = {
    writeAtLeader: await costOf(cluster, () => leader.put("a")),
    readAtLeader: await costOf(cluster, () => leader.list()),
    writeAtFollower: await costOf(cluster, () => follower.put("a")),
    readAtFollower: await costOf(cluster, () => follower.list()),
  };
  assert.deepEqual(costs, {
    writeAtLeader: { commits: 3, syncs: 3, messages: 6 },
    readAtLeader: { commits: 0, syncs: 0, messages: 4 },
    writeAtFollower: { commits: 3, syncs: 3, messages: 7 },
    readAtFollower: { commits: 0, syncs: 0, messages: 2 },
  });
});
