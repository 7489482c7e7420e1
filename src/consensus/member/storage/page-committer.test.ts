import assert from "node:assert/strict";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import {
  type Cluster,
  clusterTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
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

/** The time that the metric gives for the commits of one put, in milliseconds. */
async function commitMsOf({ leader, sleep }: Cluster, server: Server): Promise<number> {
  const { commit } = server.member.metrics.storage;
  const before = { sum: commit.sum, count: commit.count };
  await leader.put("key");
  await sleep(2000);
  assert.equal(commit.count, before.count + 1);
  return 1000 * (commit.sum - before.sum);
}

clusterTest("the time of a commit shows a slow database file, and no slow log", async (cluster) => {
  const { follower, sleep } = cluster;
  await sleep(1000);
  follower.diskMs = (line) => (/^sync .*db$/.test(line) ? 300 : 0.1);
  assert.ok((await commitMsOf(cluster, follower)) >= 600);
  follower.diskMs = (line) => (line.includes(".wal") ? 300 : 0.1);
  assert.ok((await commitMsOf(cluster, follower)) < 5);
});

testWith({ hasShortSlices: true })(
  "the time of a commit leaves out the work of others between its slices",
  async (cluster, t) => {
    const { leader, sleep } = cluster;
    await sleep(1000);
    t.mock.method(leader.time, "nextTurn", () => sleep(50));
    assert.ok((await commitMsOf(cluster, leader)) < 5);
  },
);
