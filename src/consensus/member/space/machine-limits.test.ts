import assert from "node:assert/strict";
import {
  clusterTest,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import { QUOTA_BYTES, restart, write } from "./testkit.ts";

const DISK_BYTES = QUOTA_BYTES;
const TOO_LARGE = "the store is too large for this member's disk or --memory-limit-bytes";

clusterTest(
  "history does not fill a follower's disk that is smaller than the quota",
  async (cluster) => {
    const { follower } = cluster;
    const freeBytes = (): number => DISK_BYTES - follower.member.state.quota.usedBytes;
    follower.diskSpace = () => ({ freeBytes: freeBytes(), totalBytes: DISK_BYTES });
    for (let puts = 0; puts < 150; puts++) {
      assert.equal(await write(cluster, 1), 1);
      assert.ok(freeBytes() > 0);
    }
  },
);

serverTest("a disk that other files have filled costs no history", async (cluster) => {
  cluster.leader.diskSpace = () => ({ freeBytes: 0, totalBytes: 100 * DISK_BYTES });
  assert.equal(await write(cluster, 60), 60);
  assert.equal(cluster.leader.member.state.store.compactedRevision, -1);
});

serverTest("a replica's small disk costs the voters no history", async (cluster) => {
  const replica = await cluster.join("replica");
  replica.diskSpace = () => ({ freeBytes: 0, totalBytes: DISK_BYTES });
  assert.equal(await write(cluster, 60), 60);
  assert.equal(cluster.leader.member.state.store.compactedRevision, -1);
});

const MEMORY_BYTES = 200_000;
const smallTest = testWith({ flags: [`--memory-limit-bytes=${MEMORY_BYTES}`] });

smallTest("history does not fill the memory", async ({ leader, sleep }) => {
  for (let round = 0; round < 50; round++) {
    await Promise.all(Array.from({ length: 50 }, () => leader.put("counter")));
    await sleep(200);
    assert.ok(leader.member.state.holdings.memoryBytes < leader.memory.gauge.budget.storeBytes);
  }
});

serverTest(
  "a start with too little memory costs no history, and names the flag",
  async (cluster) => {
    const { leader, sleep } = cluster;
    await Promise.all(Array.from({ length: 2500 }, () => leader.put("counter")));
    await restart(leader, [`--memory-limit-bytes=${MEMORY_BYTES}`]);
    await sleep(500);
    await leader.put("counter");
    await sleep(2000);
    assert.equal(leader.member.state.store.compactedRevision, -1);
    assert.equal(leader.logged(TOO_LARGE)[0]?.["resource"], "memory");
  },
);

serverTest("a start on a smaller disk costs history only when the store grows", async (cluster) => {
  const { leader } = cluster;
  await write(cluster, 85);
  const freeBytes = (): number => DISK_BYTES - leader.member.state.quota.usedBytes;
  leader.diskSpace = () => ({ freeBytes: freeBytes(), totalBytes: DISK_BYTES });
  await restart(leader, []);
  await cluster.sleep(500);
  await write(cluster, 2);
  assert.equal(leader.member.state.store.compactedRevision, -1);
  assert.equal(leader.logged(TOO_LARGE)[0]?.["resource"], "disk");
  await write(cluster, 30);
  assert.ok(freeBytes() > 0);
});

smallTest("keys that fill the memory cost no history", async ({ leader, sleep }) => {
  await Promise.all(Array.from({ length: 500 }, (_, i) => leader.put(`key ${i % 480}`)));
  await sleep(1000);
  assert.equal(leader.member.state.store.compactedRevision, -1);
});
