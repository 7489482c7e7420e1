import assert from "node:assert/strict";
import { constants } from "node:fs";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";

const DATABASE = "/data/member/snap/db";
const SEGMENT = "/data/member/wal/0000000000000000-0000000000000000.wal";
const FINISHED = "finished verifying the data files";

const scrubbedTest = testWith({ flags: ["--verify-interval=2s"] });

/** Changes each copy of the value "precious" in a file. Resolves to the member's fatal errors. */
async function damage(server: Server, path: string): Promise<string[]> {
  const { files } = server;
  const errors: string[] = [];
  server.onFatal = (error) => errors.push(String(error));
  const fd = await files.open(path, constants.O_RDWR);
  const bytes = Buffer.alloc(await files.size(fd));
  await files.read(fd, bytes, 0);
  for (const { index } of bytes.toString("latin1").matchAll(/precious/g)) {
    await files.write(fd, Buffer.from("P"), index);
  }
  return errors;
}

scrubbedTest("damage that no client reads is found at the end of a long file", async (cluster) => {
  const { leader, sleep } = cluster;
  for (let i = 0; i < 5; i++) await leader.put(`filler ${i}`, "x".repeat(1_000_000));
  await leader.put("key", "precious".padEnd(100_000));
  await sleep(3000);
  assert.equal(leader.logged(FINISHED).length, 1);
  assert.equal(leader.member.db.pins, 0);
  const errors = await damage(leader, DATABASE);
  await sleep(2000);
  assert.match(errors[0]!, /page \d+ at offset \d+ has a wrong checksum/);
  assert.equal(leader.logged(FINISHED).length, 1);
});

scrubbedTest("damage in the log is found before a restart needs it", async ({ leader, sleep }) => {
  await leader.put("key", "precious");
  const errors = await damage(leader, SEGMENT);
  await sleep(3000);
  assert.match(errors[0]!, /damaged record, in 0+-0+\.wal/);
});

scrubbedTest("the reader waits while a snapshot is being sent", async ({ leader, sleep }) => {
  const image = await leader.member.openSnapshot();
  await sleep(4500);
  assert.equal(leader.logged(FINISHED).length, 0);
  image.close();
  await sleep(500);
  assert.equal(leader.logged(FINISHED).length, 1);
});

testWith({ flags: ["--verify-interval=100ms"] })(
  "writes, compactions and defragmentations beside the reader raise no alarm",
  async ({ leader, sleep }) => {
    leader.diskMs = (line) => (line.startsWith("read") ? 70 : 5);
    for (let i = 1; i <= 300; i++) {
      const revision = await leader.put(`key ${i % 20}`, "v".repeat(i * 9));
      await sleep(20);
      if (i % 50 === 0) await leader.call(RPC.KV.Compact, { revision });
      if (i % 100 === 0) await leader.call(RPC.Maintenance.Defragment, {});
    }
    assert.ok(leader.logged(FINISHED).length > 1);
  },
);

testWith({})("a snapshot ends before a damaged page, and so does the member", async (cluster) => {
  const { leader, sleep } = cluster;
  await leader.put("key", "precious");
  await sleep(1000);
  const errors = await damage(leader, DATABASE);
  const call = leader.open(RPC.Maintenance.Snapshot, {});
  await sleep(1000);
  assert.match(errors[0]!, /has a wrong checksum/);
  assert.deepEqual(call.answers, []);
});
