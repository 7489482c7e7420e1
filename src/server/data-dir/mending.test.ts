import assert from "node:assert/strict";
import { constants } from "node:fs";
import { test } from "node:test";
import { openDb } from "../../../test/reliability/sim/commit-check.ts";
import { DIR, drawSurvival, newDisk } from "../../../test/reliability/sim/data-dir.ts";
import { type Disk, SimFile } from "../../../test/reliability/sim/disk.ts";
import { DiskCalls, type Fault } from "../../../test/reliability/sim/disk-calls.ts";
import { serverTest, testWith } from "../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../test/reliability/sim/scripted/server.ts";
import { concatBytes, Prng } from "../../common/base/index.ts";
import { RPC } from "../../wire/proto/index.ts";
import { flawedCopy, hashOf } from "../../storage/bolt/check/testkit.ts";
import { assertSound, ImageSource, imageOf } from "../../storage/bolt/testkit.ts";
import { mend, PageFile, runSlices } from "../../storage/disk/index.ts";

const PAGE_BYTES = 4096;
const PATH = `${DIR.snap}/db`;
const MENDED = "mended the database file, so that etcd can write to it";

const flawed = (image: Uint8Array): Uint8Array =>
  flawedCopy(new ImageSource(image, PAGE_BYTES).open(), new Prng(1));

async function fileOf({ files }: Server): Promise<ImageSource> {
  const fd = await files.open(PATH, constants.O_RDONLY);
  const image = new Uint8Array(await files.size(fd));
  await files.read(fd, image, 0);
  return new ImageSource(image, PAGE_BYTES);
}

async function fill(server: Server): Promise<void> {
  for (let i = 0; i < 100; i++) await server.put(`key ${i}`, "value");
  await server.member.committed();
}

const hashKv = async (server: Server): Promise<number> =>
  (await server.call(RPC.Maintenance.HashKV, {})).hash;

serverTest("a start mends a flawed file, and leaves a sound one alone", async ({ leader }) => {
  await fill(leader);
  const hash = await hashKv(leader);
  await leader.stop();
  const image = flawed((await fileOf(leader)).image);
  await leader.files.write(await leader.files.open(PATH, constants.O_TRUNC), image, 0);
  for (let start = 0; start < 2; start++) {
    await leader.start();
    assertSound(await fileOf(leader));
    assert.equal(await hashKv(leader), hash);
    assert.equal(leader.logged(MENDED).length, 1);
    await leader.stop();
  }
});

testWith({ size: 3, flags: ["--snapshot-count=10", "--snapshot-catchup-entries=1"] })(
  "a flawed snapshot is mended before it is installed",
  async ({ leader, follower, isolate, network, until, sleep }) => {
    const receive = follower.inbox.receiveSnapshot.bind(follower.inbox);
    follower.inbox.receiveSnapshot = (message) => {
      const sink = receive(message);
      if (!("write" in sink)) return sink;
      const parts: Uint8Array[] = [];
      return {
        write: async (part) => void parts.push(part.slice()),
        finish: () => sink.write(flawed(concatBytes(parts))).then(() => sink.finish()),
        abort: () => sink.abort(),
      };
    };
    isolate(follower);
    await sleep(5000);
    await fill(leader);
    await sleep(1000);
    network.mendAll();
    await until(() => follower.logged("applying snapshot").length > 0);
    assert.equal(follower.logged(MENDED).length, 1);
    assert.equal((await follower.list()).length, 100);
    assertSound(await fileOf(follower));
    assert.equal(await hashKv(follower), await hashKv(leader));
  },
);

/** Resolves to whether the mending has ended before the fault. */
async function mendOn(disk: Disk, fault?: Fault): Promise<boolean> {
  const cut = Promise.withResolvers<boolean>();
  const time = { sleep: async () => {}, pass: () => {}, callMs: () => 0 };
  const io = new DiskCalls({ disk, time, seed: 1, fault, onEnd: () => cut.resolve(false) });
  const file = await PageFile.open(PATH, { io, growthBytes: PAGE_BYTES });
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  return Promise.race([cut.promise, mend(file, db).then(() => true)]);
}

test("after a power cut at any call, the next mending ends with the same content", async () => {
  const sound = imageOf(PAGE_BYTES, function* (db) {
    for (let i = 1; i < 100; i++) db.bucket("key").put(Uint8Array.of(i), Uint8Array.of(i));
    yield;
  });
  for (let nth = 1, isDone = false; !isDone; nth++) {
    const [before, file] = [newDisk(), new SimFile()];
    file.sync(file.write(flawed(sound.image), 0));
    before.place(PATH, file);
    isDone = await mendOn(before, { nth, how: "cut", of: /^(write|sync|truncate)/ });
    const after = before.afterPowerLoss(drawSurvival(new Prng(nth)));
    if (!isDone) await mendOn(after);
    assertSound({ open: () => openDb(after.file(PATH)) });
    assert.equal(hashOf(openDb(after.file(PATH))), hashOf(sound.open()));
  }
});
