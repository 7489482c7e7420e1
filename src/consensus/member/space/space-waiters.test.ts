import assert from "node:assert/strict";
import {
  type Cluster,
  OWNER,
  READER,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { prefixRange, RPC, unpackEntries } from "../../../wire/proto/index.ts";
import { FILLING_FLAGS, put, QUOTA_BYTES, QUOTA_FLAG, write } from "./testkit.ts";

const { KV, Lease } = RPC;
const spaceTest = testWith({ flags: [QUOTA_FLAG] });
const request = (key: string, bytes: number) => ({
  key: textToBytes(key),
  value: new Uint8Array(bytes),
});

/** Rewrites three keys without a pause until `totalBytes` are stored. A refusal fails the test. */
async function rewrite(
  servers: readonly Server[],
  { writers = 1, valueBytes = 100_000, totalBytes = 3 * QUOTA_BYTES, who = {} },
): Promise<void> {
  let sent = 0;
  const writer = async (server: Server): Promise<void> => {
    while (sent * valueBytes < totalBytes)
      await server.call(KV.Put, request(`own/${sent++ % 3}`, valueBytes), who);
  };
  await Promise.all(
    Array.from({ length: writers }, (_, i) => writer(servers[i % servers.length]!)),
  );
}

/** Leaves a file above the quota, with nothing but history in it. */
async function overfill({ leader }: Cluster): Promise<void> {
  const puts = Array.from({ length: 50 }, () => leader.call(KV.Put, request("own/a", 100_000)));
  await Promise.all(puts);
  await leader.member.committed();
  assert.ok(leader.member.state.quota.usedBytes > QUOTA_BYTES);
}

for (const [size, writers, valueBytes] of [
  [1, 1, 500_000],
  [1, 32, 500_000],
  [1, 16, 9000],
  [3, 6, 100_000],
] as const) {
  testWith({ size, flags: [QUOTA_FLAG] })(
    `ten quotas of rewrites pass beside a slow watcher and a backup (members: ${size}, writers: ${writers}, ${valueBytes} bytes)`,
    async ({ servers, leader, until }) => {
      const createRequest = prefixRange(textToBytes("own/"));
      for (const server of servers) server.open(RPC.Watch.Watch, { createRequest }).bytesMax = 1;
      leader.open(RPC.Maintenance.Snapshot, {}).bytesMax = 1;
      const backup = leader.open(RPC.Backup.Entries, { fromIndex: 1 });
      let backedUp = 0;
      const hasBackedUpAll = (): boolean => {
        for (const { index } of backup.answers.flatMap(({ entries }) => unpackEntries(entries)))
          assert.equal(index, ++backedUp);
        backup.sent.length = 0;
        return backedUp >= leader.member.state.appliedIndex;
      };
      await rewrite(servers, { writers, valueBytes, totalBytes: 10 * QUOTA_BYTES });
      await until(hasBackedUpAll);
      for (const server of servers) assert.equal(await put(server, "own/0"), "ok");
      await until(() => servers.every(({ member }) => member.state.quota.usedBytes < QUOTA_BYTES));
      assert.equal(leader.member.state.alarms.hasNoSpace, false);
    },
  );
}

spaceTest("the rewrites of a user without the role root pass too", async (cluster) => {
  await cluster.enableAuth();
  await rewrite(cluster.servers, { writers: 4, who: OWNER });
});

testWith({ size: 3, flags: ["--compact-on-low-space=false"] })(
  "the writes at a follower cost no history while a leader of etcd has room",
  async ({ follower, servers }) => {
    // Like etcd, the others do not tell their quota.
    for (const { inbox } of servers) {
      const { server, cluster, storage } = inbox.version();
      inbox.version = () => ({ server, cluster, storage });
    }
    await follower.stop();
    follower.flags = [QUOTA_FLAG, "--compact-on-low-space"];
    await follower.start();
    await rewrite([follower], { writers: 4, totalBytes: 1.2 * QUOTA_BYTES });
    await follower.member.committed();
    await rewrite([follower], { writers: 4, totalBytes: QUOTA_BYTES / 2 });
    assert.equal(follower.member.state.store.compactedRevision, -1);
  },
);

testWith({ size: 3, flags: FILLING_FLAGS })(
  "a follower clears its alarm if the leader never compacts",
  async (cluster) => {
    const { follower, until } = cluster;
    while ((await put(follower, "a")) === "ok") await cluster.sleep(50);
    await follower.stop();
    follower.flags = ["--compact-on-low-space"];
    await follower.start();
    await until(() => !follower.member.state.alarms.hasNoSpace);
    assert.equal(await put(follower, "a"), "ok");
  },
);

spaceTest("a txn and a grant wait for space", async (cluster) => {
  const { leader } = cluster;
  await overfill(cluster);
  const [, { ID }] = await Promise.all([
    leader.call(KV.Txn, { success: [{ requestPut: request("b", 10) }] }),
    leader.call(Lease.LeaseGrant, { ID: 7n, TTL: 60 }),
  ]);
  assert.equal(ID, 7n);
});

spaceTest("a delete does not overtake the caller's put that waits for space", async (cluster) => {
  const { leader } = cluster;
  await overfill(cluster);
  const [, { deleted }] = await Promise.all([
    leader.call(KV.Put, request("b", 10)),
    leader.call(KV.DeleteRange, { key: textToBytes("b") }),
  ]);
  assert.equal(deleted, 1);
});

spaceTest("a write that can never fit costs no history", async (cluster) => {
  const { leader } = cluster;
  await write(cluster, 10);
  await write(cluster, 70, (i) => `key ${i}`);
  assert.equal(await leader.outcome(KV.Put, request("large", 1_500_000)), "noSpace");
  assert.equal(leader.member.state.store.compactedRevision, -1);
});

spaceTest("a write is refused if no space is freed within 10 s", async (cluster, t) => {
  const { leader, clock } = cluster;
  t.mock.method(leader.member.state.store, "runCompaction", function* () {
    for (;;) yield "pinned";
  });
  await overfill(cluster);
  const begun = clock.now;
  assert.equal(await put(leader, "a"), "noSpace");
  assert.equal(Math.round((clock.now - begun) / 1000), 10);
});

spaceTest("a write that is forbidden costs no history, and raises no alarm", async (cluster) => {
  const { leader } = cluster;
  await cluster.enableAuth();
  await Promise.all(
    Array.from({ length: 28 }, () => leader.call(KV.Put, request("own/a", 100_000), OWNER)),
  );
  await leader.member.committed();
  const requestPut = request("own/a", 1_500_000);
  assert.equal(await leader.outcome(KV.Put, requestPut, READER), "permissionDenied");
  const txn = { failure: [{ requestPut }] };
  assert.equal(await leader.outcome(KV.Txn, txn, READER), "permissionDenied");
  assert.equal(await leader.outcome(KV.Put, requestPut), "userEmpty");
  const { store, alarms } = leader.member.state;
  assert.deepEqual([store.compactedRevision, alarms.hasNoSpace], [-1, false]);
});

spaceTest("a write that is too large costs no history", async (cluster) => {
  const { leader } = cluster;
  await write(cluster, 60);
  assert.equal(await leader.outcome(KV.Put, request("large", 2_000_000)), "requestTooLarge");
  assert.equal(leader.member.state.store.compactedRevision, -1);
});

testWith({ size: 3, flags: [QUOTA_FLAG] })(
  "a large write that a follower can never fit stops no other write, and costs no history",
  async (cluster) => {
    const { leader, follower } = cluster;
    await write(cluster, 10);
    await write(cluster, 70, (i) => `key ${i}`);
    assert.equal(await follower.outcome(KV.Put, request("large", 1_500_000)), "noSpace");
    assert.equal(await put(follower, "small"), "ok");
    await cluster.sleep(2000);
    assert.equal(leader.member.state.store.compactedRevision, -1);
  },
);

testWith({ size: 1, flags: [QUOTA_FLAG] })(
  "the writes at a replica wait for the leader's compactions",
  async (cluster) => rewrite([await cluster.join("replica")], { writers: 4 }),
);
