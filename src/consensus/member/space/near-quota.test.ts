import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { compact, FILLING_FLAGS, put, QUOTA_BYTES, QUOTA_FLAG, write } from "./testkit.ts";

const { KV, Maintenance } = RPC;
const plain = testWith({ flags: FILLING_FLAGS });
const compacting = testWith({ flags: [QUOTA_FLAG] });
const WARNING =
  "space is short, and compacting would not help; delete keys or raise --quota-backend-bytes";

plain("a compaction that changes every leaf raises no alarm", async ({ leader, sleep }) => {
  const { quota } = leader.member.state;
  for (let txn = 0; quota.usedBytes < 0.91 * QUOTA_BYTES; txn++) {
    const success = Array.from({ length: 20 }, (_, i) => ({
      requestPut: { key: bytes(`${i % 4}/${txn}/${i}`), value: new Uint8Array(2100) },
    }));
    await leader.call(KV.Txn, { success });
    await leader.member.committed();
  }
  await leader.call(KV.DeleteRange, prefixRange(bytes("0/")));
  await compact(leader, false);
  for (let i = 0; i < 100; i++) {
    await leader.call(KV.Put, { key: bytes("small") });
    await sleep(20);
  }
  assert.ok(quota.usedBytes < 0.85 * QUOTA_BYTES);
});

const larger = testWith({
  flags: [`--quota-backend-bytes=${4 * QUOTA_BYTES}`, "--compact-on-low-space=false"],
});

// The first compaction frees the pages of the medium records, and the second changes every leaf.
for (const [where, share, mediumCount] of [
  ["in a file that has 70 % of a small quota", 0.7, 0],
  ["in a file that has been repacked", 0.9, 12],
  ["where the free pages lie in gaps too short for them", 0.92, 6],
] as const) {
  larger(`a compaction of long leaves raises no alarm ${where}`, async ({ leader, sleep }) => {
    const { quota } = leader.member.state;
    const puts = (prefix: string, count: number, size: number) =>
      Array.from({ length: count }, (_, i) => ({
        requestPut: { key: bytes(`${prefix}/${i}`), value: new Uint8Array(size) },
      }));
    for (let txn = 0; quota.usedBytes < share * quota.bytesMax; txn++) {
      const success = [
        ...puts(`small/${txn}`, 1, 10),
        ...puts(`large/${txn}`, 3, 30_000),
        ...puts(`medium/${txn}`, mediumCount, 1500),
      ];
      await leader.call(KV.Txn, { success });
      await leader.member.committed();
    }
    for (const prefix of ["medium/", "small/"]) {
      await leader.call(KV.DeleteRange, prefixRange(bytes(prefix)));
      await compact(leader, false);
      for (let i = 0; i < 100; i++) {
        assert.equal(await leader.outcome(KV.Put, { key: bytes("other") }), "ok");
        await sleep(20);
      }
    }
  });
}

compacting("updates go on beside keys that take nine tenths of the quota", async (cluster) => {
  await write(cluster, 92, (number) => `key ${number}`);
  assert.equal(await write(cluster, 60, () => "key 1"), 60);
});

compacting(
  "tombstones that only a further revision can remove get a warning",
  async (cluster, t) => {
    const { leader, sleep } = cluster;
    await write(cluster, 84, (number) => `key ${number}`);
    const longKey = (number: number): Uint8Array => bytes(`long ${number}`.padEnd(40_000));
    for (let i = 0; (await leader.outcome(KV.Put, { key: longKey(i) })) === "ok"; i++)
      await sleep(200);
    await leader.call(KV.DeleteRange, prefixRange(bytes("long")));
    await sleep(5000);
    const searches = t.mock.method(leader.member.state.store, "revisionToFree").mock;
    await sleep(5000);
    assert.deepEqual([searches.callCount(), leader.logged(WARNING).length], [0, 1]);
    await leader.call(KV.DeleteRange, { key: bytes("key 1") });
    await sleep(5000);
    assert.equal(await put(leader, "again"), "ok");
  },
);

plain("a defragmentation fails if the member stops before its end", async (cluster) => {
  const { leader, sleep } = cluster;
  await write(cluster, 30);
  const image = await leader.member.openSnapshot();
  await compact(leader, true);
  const outcome = leader.outcome(Maintenance.Defragment, {});
  await sleep(1000);
  await leader.member.stop();
  assert.equal(await outcome, "stopped");
  image.close();
});

compacting("a snapshot beside recent history outlives the writes that fit", async (cluster) => {
  await write(cluster, 86);
  const image = await cluster.leader.member.openSnapshot();
  await cluster.leader.call(KV.Compact, { revision: 4 });
  assert.equal(await write(cluster, 6), 6);
  await image.read(image.sizeBytes).finally(() => image.close());
  assert.equal(cluster.leader.member.metrics.lowSpace.cancelledSnapshots, 0);
});

const LAGGING_FLAGS = [QUOTA_FLAG, "--snapshot-count=10", "--snapshot-catchup-entries=5"];
const lagging = testWith({ size: 3, flags: LAGGING_FLAGS });

lagging("a backup and a defragmentation outlive a snapshot from the leader", async (cluster) => {
  const { leader, follower, until, sleep } = cluster;
  await write(cluster, 20);
  const { member } = follower;
  const [early, late] = await Promise.all([member.openSnapshot(), member.openSnapshot()]);
  const { pageSize, freePages, waitingPages } = member.db;
  const before = await early.read(early.sizeBytes).finally(() => early.close());
  await compact(follower, true);
  const defragmenting = follower.outcome(Maintenance.Defragment, {});
  await until(() => member.db.isDefragmenting);
  cluster.isolate(follower);
  await write(cluster, 30);
  await compact(leader, false);
  cluster.network.mendAll();
  assert.equal(await defragmenting, "ok");
  await write(cluster, 5);
  await sleep(1000);
  const after = await late.read(late.sizeBytes).finally(() => late.close());
  const changed = new Set<number>();
  for (let at = 0; at < before.length; at++)
    if (before[at] !== after[at]) changed.add(Math.floor(at / pageSize));
  assert.ok(changed.size <= freePages + waitingPages, "only unused pages may be written anew");
  const hashOf = async (server: Server) => (await server.call(Maintenance.HashKV, {})).hash;
  assert.equal(await hashOf(follower), await hashOf(leader));
  assert.equal(member.db.pins, 0);
});

/** Makes `server` need a snapshot, and receive it so slowly that updates fill the store meanwhile. */
async function lagOnSlowLink(
  cluster: Cluster,
  server: Server,
  t: TestContext,
  bytesPerMs = 300,
): Promise<{ count: number }> {
  const transfers = { count: 0 };
  cluster.isolate(server);
  await write(cluster, 100);
  const receive = server.inbox.receiveSnapshot.bind(server.inbox);
  const receiveSlowly: typeof receive = (message) => {
    const sink = receive(message);
    if (typeof sink !== "object" || !("write" in sink)) return sink;
    transfers.count++;
    const fast = sink.write.bind(sink);
    sink.write = (part) => cluster.sleep(part.length / bytesPerMs).then(() => fast(part));
    return sink;
  };
  t.mock.method(server.inbox, "receiveSnapshot", receiveSlowly);
  cluster.network.mendAll();
  return transfers;
}

lagging(
  "a member catches up although each snapshot to it would fill the store",
  async (cluster, t) => {
    const { leader, follower, sleep } = cluster;
    await lagOnSlowLink(cluster, follower, t);
    for (let puts = 0; follower.member.state.store.currentRevision < 100; puts++) {
      assert.ok(puts < 500, "the member has caught up");
      await put(leader, "updated");
      await sleep(200);
    }
    assert.ok(leader.member.metrics.lowSpace.cancelledSnapshots > 0);
    await sleep(10_000);
    assert.equal(await put(leader, "updated"), "ok");
  },
);

testWith({ flags: LAGGING_FLAGS })(
  "no snapshot to a replica fills the store",
  async (cluster, t) => {
    const { sleep, until } = cluster;
    const replica = await cluster.join("replica");
    await sleep(5000);
    const transfers = await lagOnSlowLink(cluster, replica, t);
    assert.equal(await write(cluster, 250), 250);
    assert.ok(transfers.count > 4, "a snapshot to a voter would have been spared");
    await until(() => replica.member.state.store.currentRevision > 350);
  },
);

lagging("a store can be saved while a snapshot to a member keeps it full", async (cluster, t) => {
  const { leader, follower, sleep } = cluster;
  // The snapshot outlasts the time for which a write waits for space.
  await lagOnSlowLink(cluster, follower, t, 100);
  assert.ok((await write(cluster, 500)) < 500);
  const image = await leader.member.openSnapshot();
  await sleep(1000);
  await image.read(image.sizeBytes).finally(() => image.close());
  assert.equal(await put(leader, "updated"), "noSpace");
});

testWith({ flags: ["--quota-backend-bytes=1"] })(
  "a snapshot is not cancelled where the content alone exceeds the quota",
  async (cluster) => {
    const { leader, sleep } = cluster;
    assert.equal(await put(leader, "a"), "noSpace");
    const image = await leader.member.openSnapshot();
    await sleep(1000);
    image.close();
    assert.equal(leader.member.metrics.lowSpace.cancelledSnapshots, 0);
  },
);
