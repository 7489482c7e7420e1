import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const { KV, Maintenance } = RPC;
const QUOTA_BYTES = 1024 * 1024;
const withQuota = testWith({ flags: [`--quota-backend-bytes=${QUOTA_BYTES}`] });
const withRoom = testWith({});

/** Two applications write side by side, until `txns` are made or the store is full. */
async function fill(server: Server, txns: number): Promise<void> {
  for (let txn = 0; txn < txns; txn++) {
    const success = Array.from({ length: 50 }, (_, i) => ({
      requestPut: {
        key: bytes(`${i % 5 < 2 ? "jobs" : "hosts"}/${txn}/${i}`),
        value: new Uint8Array(300),
      },
    }));
    if ((await server.outcome(KV.Txn, { success })) !== "ok") return;
    await server.member.committed();
  }
}

/** Deletes two fifths of the keys, and asks for a compaction without waiting for it. */
async function deleteJobs(server: Server): Promise<void> {
  const { header } = await server.call(KV.DeleteRange, prefixRange(bytes("jobs/")));
  await server.call(KV.Compact, { revision: header!.revision });
}

const sizeOf = async (server: Server): Promise<number> =>
  (await server.call(Maintenance.Status, {})).dbSize;

withQuota(
  "a full store frees what was deleted, also right after the compaction",
  async ({ leader }) => {
    await fill(leader, 1000);
    assert.ok(leader.member.state.alarms.hasNoSpace);
    await deleteJobs(leader);
    await leader.call(Maintenance.Defragment, {});
    const { dbSize, dbSizeInUse } = await leader.call(Maintenance.Status, {});
    // The tombstones of the last revision stay.
    assert.ok(dbSize < 0.75 * QUOTA_BYTES, `${dbSize} bytes`);
    assert.ok(dbSizeInUse > 0.95 * dbSize);
  },
);

withQuota("near its quota, a store is repacked without being asked", async ({ leader, sleep }) => {
  await fill(leader, 1000);
  await deleteJobs(leader);
  await sleep(10_000);
  assert.ok((await sizeOf(leader)) < 0.8 * QUOTA_BYTES, `${await sizeOf(leader)} bytes`);
});

withRoom("a defragmentation waits for a snapshot that keeps much", async ({ leader, sleep }) => {
  await fill(leader, 50);
  const before = await sizeOf(leader);
  const image = await leader.member.openSnapshot();
  await deleteJobs(leader);
  const call = leader.open(Maintenance.Defragment, {});
  await sleep(3000);
  assert.ok(call.isOpen);
  image.close();
  await call.over;
  assert.ok((await sizeOf(leader)) < 0.75 * before);
});

withRoom("a defragmentation with little to gain waits for no snapshot", async ({ leader }) => {
  await fill(leader, 50);
  const image = await leader.member.openSnapshot();
  await leader.call(Maintenance.Defragment, {});
  image.close();
});

withRoom("many calls at once cost two defragmentations at most", async ({ leader }) => {
  await Promise.all(Array.from({ length: 20 }, () => leader.call(Maintenance.Defragment, {})));
  assert.ok(leader.logged("defragmenting").length <= 2);
});
