import assert from "node:assert/strict";
import { constants } from "node:fs";
import { serverTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";
import type { HashedImage } from "../storage/image.ts";
import { compact } from "./testkit.ts";

const { Defragment } = RPC.Maintenance;
const SECRET = "hunter2;";

const hasSecret = (bytes: Uint8Array): boolean => Buffer.from(bytes).includes(SECRET);

/** The secret has overflow pages, and is too small a part of the file to make it shrink. */
async function putSecret(server: Server): Promise<void> {
  await server.put("secret", SECRET.repeat(5000));
  for (let i = 0; i < 30; i++) await server.put(`filler ${i}`, "x".repeat(200_000));
  await server.put("secret", "changed");
  await server.member.committed();
}

async function fileOf({ files }: Server): Promise<Uint8Array> {
  const fd = await files.open("/data/member/snap/db", constants.O_RDONLY);
  const bytes = new Uint8Array(await files.size(fd));
  await files.read(fd, bytes, 0);
  await files.close(fd);
  return bytes;
}

const readAll = (image: HashedImage): Promise<Uint8Array> =>
  image.read(image.sizeBytes).finally(() => image.close());

serverTest("a snapshot has no compacted value, although the file has", async ({ leader }) => {
  await putSecret(leader);
  await compact(leader, true);
  assert.ok(!hasSecret(await readAll(await leader.member.openSnapshot())));
  assert.ok(hasSecret(await fileOf(leader)));
});

testWith({ size: 3, flags: ["--snapshot-count=10", "--snapshot-catchup-entries=5"] })(
  "a leader sends no compacted value with its database",
  async (cluster) => {
    const { leader, follower, network, until } = cluster;
    cluster.isolate(follower);
    await putSecret(leader);
    await compact(leader, true);
    network.mendAll();
    await until(() => follower.logged("applied snapshot").length > 0);
    assert.ok(!hasSecret(await fileOf(follower)));
  },
);

serverTest("a defragmentation leaves no compacted value in the gaps", async ({ leader }) => {
  // Each secret leaves a gap that is too short for the other values.
  for (let i = 0; i < 12; i++) {
    if (i % 4 === 0) await leader.put("secret", SECRET.repeat(8000));
    else await leader.put(`key ${i}`, "x".repeat(1_000_000));
    await leader.member.committed();
  }
  await leader.put("secret", "changed");
  await compact(leader, false);
  await leader.call(Defragment, {});
  assert.ok(!hasSecret(await fileOf(leader)));
});

serverTest("a defragmentation waits for a snapshot from before the compaction", async (cluster) => {
  const { leader, sleep } = cluster;
  await putSecret(leader);
  const image = await leader.member.openSnapshot();
  await compact(leader, true);
  const call = leader.open(Defragment, {});
  await sleep(3000);
  assert.ok(call.isOpen);
  assert.ok(hasSecret(await readAll(image)));
  await call.over;
  assert.ok(!hasSecret(await fileOf(leader)));
});

serverTest("free pages are cleared beside a later snapshot, which stays whole", async (cluster) => {
  const { leader } = cluster;
  await putSecret(leader);
  await compact(leader, true);
  const image = await leader.member.openSnapshot();
  await leader.put("other");
  await leader.call(Defragment, {});
  assert.ok(!hasSecret(await fileOf(leader)));
  // A read checks each page of the snapshot.
  await readAll(image);
});
