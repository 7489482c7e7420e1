import assert from "node:assert/strict";
import { MESSAGE_TYPE, RPC } from "../../../wire/proto/index.ts";
import {
  type Cluster,
  clusterTest,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

/** A little more than the interval of commits. All times here are simulated. */
const STEP_MS = 125;

const commitsOf = ({ member }: Server): number => member.metrics.storage.commit.count;
const syncsOf = ({ member }: Server): number => member.metrics.storage.logSync.count;

/** Makes one put in each step, and resolves to the leader's commits meanwhile. */
async function write({ leader, sleep }: Cluster, steps: number, bytes = 1): Promise<number> {
  const before = commitsOf(leader);
  for (let step = 0; step < steps; step++) {
    await Promise.all([leader.put("key", "v".repeat(bytes)), sleep(STEP_MS)]);
  }
  return commitsOf(leader) - before;
}

serverTest("steady writes share a commit, and the file lags by less than 5 s", async (cluster) => {
  await write(cluster, 8);
  let steps = "";
  for (let step = 0; step < 120; step++) steps += await write(cluster, 1);
  // Fewer than 40 steps lie between two commits.
  assert.match(steps, /^(0{20,38}1){3}0{0,38}$/);
});

serverTest("the file has the last write after a quiet second", async (cluster) => {
  const { leader, sleep } = cluster;
  await cluster.deferCommits();
  const before = commitsOf(leader);
  await leader.put("last");
  await sleep(1000);
  assert.equal(commitsOf(leader), before + 1);
  assert.equal(leader.member.db.pendingOperations, 0);
});

serverTest("a mebibyte of changes is not deferred", async (cluster) => {
  await cluster.deferCommits();
  assert.equal(await write(cluster, 1, 2 ** 20), 1);
});

serverTest("500 small changes are not deferred", async (cluster) => {
  const { leader, sleep } = cluster;
  await cluster.deferCommits();
  await Promise.all(Array.from({ length: 500 }, () => leader.put("key")));
  await sleep(STEP_MS);
  assert.equal(leader.member.db.pendingOperations, 0);
});

testWith({ flags: ["--quota-backend-bytes=6000000"] })(
  "nothing is deferred near the quota",
  async (cluster) => {
    await cluster.deferCommits();
    await write(cluster, 1, 2 ** 20);
    assert.ok((await write(cluster, 16)) >= 16);
  },
);

testWith({ flags: ["--backend-batch-interval=100ms"] })(
  "an explicit interval is exact, even if it is the default one",
  async (cluster) => {
    await write(cluster, 8);
    assert.equal(await write(cluster, 16), 16);
  },
);

serverTest("a change of the members is not deferred", async (cluster) => {
  const { leader, sleep } = cluster;
  await cluster.deferCommits();
  const before = commitsOf(leader);
  await leader.call(RPC.Cluster.MemberUpdate, { ID: leader.id, peerURLs: ["http://s1-2:2380"] });
  await sleep(STEP_MS);
  assert.equal(commitsOf(leader), before + 1);
});

for (const [disk, ms] of Object.entries({ sound: 0.1, hung: 1e9 })) {
  serverTest(`the sizes of Status include deferred writes, on a ${disk} disk`, async (cluster) => {
    const { leader } = cluster;
    await cluster.deferCommits();
    assert.equal(await write(cluster, 1, 200_000), 0);
    leader.diskMs = () => ms;
    for (let call = 0; call < 2; call++) {
      const { dbSize, dbSizeInUse } = await leader.call(RPC.Maintenance.Status, {});
      assert.ok(dbSize > 200_000 && dbSizeInUse > 200_000);
    }
  });
}

serverTest("Status answers even if its commit is never made", async (cluster, t) => {
  const { leader } = cluster;
  await cluster.deferCommits();
  const commit = t.mock.method(leader.member.db, "commit", function* () {
    for (;;) yield;
  });
  t.mock.method(leader.time, "turnIsSpent", () => true);
  t.mock.method(leader.time, "nextTurn", () => cluster.sleep(10));
  await leader.call(RPC.Maintenance.Status, {});
  assert.equal(commit.mock.callCount(), 1);
});

clusterTest("each log shows a deferred write as committed after one interval", async (cluster) => {
  await cluster.deferCommits();
  assert.equal(await write(cluster, 1), 0);
  const { appliedIndex } = cluster.leader.member.state;
  for (const server of cluster.servers) assert.equal(await server.loggedCommit(), appliedIndex);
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

clusterTest("under steady load, a lone write and a lone read cost this much", async (cluster) => {
  const { leader, follower } = cluster;
  await cluster.deferCommits();
  const costs = {
    writeAtLeader: await costOf(cluster, () => leader.put("a")),
    readAtLeader: await costOf(cluster, () => leader.list()),
    writeAtFollower: await costOf(cluster, () => follower.put("a")),
    readAtFollower: await costOf(cluster, () => follower.list()),
  };
  assert.deepEqual(costs, {
    writeAtLeader: { commits: 0, syncs: 3, messages: 6 },
    readAtLeader: { commits: 0, syncs: 0, messages: 4 },
    writeAtFollower: { commits: 0, syncs: 3, messages: 7 },
    readAtFollower: { commits: 0, syncs: 0, messages: 2 },
  });
});
