import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { compact, FILLING_FLAGS, put, QUOTA_BYTES, QUOTA_FLAG, restart, write } from "./testkit.ts";

const COMPACTED = "space is short; compacted the oldest revisions";
const IN_VAIN =
  "space is short, and compacting would not help; delete keys or raise --quota-backend-bytes";
const STAYS =
  "space is short on another member; raise its --quota-backend-bytes, or compact and defragment, then disarm";

const spaceTest = testWith({ flags: [QUOTA_FLAG] });
const isAlarmed = ({ leader }: Cluster): boolean => leader.member.state.alarms.hasNoSpace;

testWith({ size: 3, flags: [QUOTA_FLAG, "--auto-compaction-retention=24h"] })(
  "three members take twice their quota, keep the newer history, and only the leader compacts",
  async (cluster) => {
    const { leader, followers } = cluster;
    const { store, quota } = leader.member.state;
    assert.equal(await write(cluster, 90), 90);
    assert.equal(store.compactedRevision, -1, "there is room");
    for (let round = 0; round < 120; round++) {
      assert.equal(await write(cluster, 1), 1);
      assert.ok(store.currentRevision - store.compactedRevision >= 80, "history is kept");
      assert.ok(quota.usedBytes < QUOTA_BYTES);
    }
    const counts = [leader, ...followers].map((s) => s.member.metrics.lowSpace.compactions);
    assert.deepEqual(counts, [leader.logged(COMPACTED).length, 0, 0]);
    assert.ok(15 <= counts[0]! && counts[0]! <= 25, `${counts[0]} compactions`);
  },
);

for (const keys of [78, 88]) {
  spaceTest(`a mistaken delete of half of ${keys} keys stays in the history`, async (cluster) => {
    const { leader, sleep } = cluster;
    for (let i = 0; i < keys; i++) await put(leader, `team ${i % 2}/${i}`);
    await leader.call(RPC.KV.DeleteRange, prefixRange(textToBytes("team 1/")));
    await sleep(1000);
    assert.equal(await write(cluster, 2), 2);
    await restart(leader, []);
    await sleep(5000);
    assert.equal(leader.member.state.store.compactedRevision, -1);
  });
}

spaceTest("old history makes room early, and the last hour stays", async (cluster) => {
  const { leader, sleep } = cluster;
  const { store } = leader.member.state;
  const { now } = leader.time;
  let skippedMs = 0;
  Object.assign(leader.time, { now: () => now() + skippedMs });
  const pass = async (minutes: number): Promise<void> => {
    skippedMs += minutes * 60_000;
    await sleep(3000);
  };
  await write(cluster, 8);
  const old = store.currentRevision;
  await pass(10);
  await write(cluster, 80);
  await pass(55);
  assert.equal(store.compactedRevision, -1);
  await pass(5);
  assert.equal(store.compactedRevision, old);
  await pass(60);
  const share = leader.member.db.inUseBytes / QUOTA_BYTES;
  assert.ok(0.65 < share && share < 0.75, `${share} of the quota is in use`);
});

spaceTest("beside keys that take most of the quota, the history stays short", async (cluster) => {
  assert.equal(await write(cluster, 80, (i) => `key ${i}`), 80);
  assert.equal(await write(cluster, 200), 200);
});

spaceTest("keys that fill the store cost no history, until some are deleted", async (cluster) => {
  const { leader, sleep, until } = cluster;
  await write(cluster, 3);
  assert.ok((await write(cluster, 200, (i) => `key ${i}`)) < 200);
  await sleep(10_000);
  assert.deepEqual(
    [
      isAlarmed(cluster),
      leader.member.state.store.compactedRevision,
      leader.logged(IN_VAIN).length,
    ],
    [true, -1, 1],
  );
  // These are 22 keys.
  for (const prefix of ["key 2", "key 3"]) {
    await leader.call(RPC.KV.DeleteRange, prefixRange(textToBytes(prefix)));
  }
  await until(() => !isAlarmed(cluster));
  assert.equal(await put(leader, "more"), "ok");
});

spaceTest("a store that fills during a slow compaction recovers after it", async (cluster, t) => {
  const { leader, sleep, until } = cluster;
  const { store } = leader.member.state;
  const olderRead = { isOver: false };
  const runCompaction = store.runCompaction.bind(store);
  t.mock.method(store, "runCompaction", function* (...args: Parameters<typeof runCompaction>) {
    while (!olderRead.isOver) yield "pinned";
    return yield* runCompaction(...args);
  });
  await write(cluster, 2);
  await compact(leader, false);
  await write(cluster, 200);
  await sleep(1000);
  assert.deepEqual([isAlarmed(cluster), store.compactionsPending], [true, 1]);
  assert.equal(leader.logged(IN_VAIN).length, 0);
  olderRead.isOver = true;
  await until(() => !isAlarmed(cluster));
  assert.equal(await put(leader, "more"), "ok");
});

for (const keys of [0, 80, 85]) {
  const flags = [...FILLING_FLAGS];
  testWith({ flags })(
    `a store that is full of history beside ${keys} keys recovers when the setting is turned on`,
    async (cluster) => {
      const { leader, until } = cluster;
      await write(cluster, keys, (i) => `key ${i}`);
      assert.ok((await write(cluster, 200)) < 200, "without the setting, nothing compacts");
      await leader.stop();
      flags.pop();
      await leader.start();
      await until(() => !isAlarmed(cluster));
      const { store } = leader.member.state;
      assert.ok(keys > 0 || store.currentRevision - store.compactedRevision > 60);
      assert.equal(await put(leader, "more"), "ok");
    },
  );
}

testWith({ size: 3, flags: [QUOTA_FLAG] })(
  "a new leader goes on compacting, and the old one catches up",
  async (cluster) => {
    const { leader: old, until } = cluster;
    assert.equal(await write(cluster, 90), 90);
    await old.stop();
    await until(() => cluster.leader !== undefined);
    assert.equal(await write(cluster, 120), 120);
    await old.start();
    assert.equal(await put(old, "more"), "ok");
    assert.equal(isAlarmed(cluster), false);
  },
);

testWith({ size: 3 })(
  "the alarm of a member with a smaller, fixed quota costs no history, and gets a warning",
  async (cluster) => {
    const { leader, follower, sleep, until } = cluster;
    await restart(follower, FILLING_FLAGS);
    while ((await put(follower, "updated")) === "ok") await sleep(200);
    await sleep(10_000);
    assert.equal(leader.member.state.store.compactedRevision, -1);
    assert.equal(leader.logged(STAYS).length, 1);
    await restart(follower, []);
    await until(() => !isAlarmed(cluster));
  },
);

testWith({ flags: ["--quota-backend-bytes=393216"] })(
  "under a tiny quota, the gaps that a defragmentation leaves do not keep the alarm",
  async (cluster) => {
    const { leader, sleep } = cluster;
    const value = new Uint8Array(16 * 1024);
    const putNext = (i: number) => leader.outcome(RPC.KV.Put, { key: textToBytes(`k${i}`), value });
    for (let i = 0; (await putNext(i)) === "ok"; i++) await sleep(200);
    await leader.call(RPC.KV.DeleteRange, prefixRange(textToBytes("k")));
    await sleep(10_000);
    assert.equal(isAlarmed(cluster), false);
  },
);
