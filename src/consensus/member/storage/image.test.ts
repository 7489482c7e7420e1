import assert from "node:assert/strict";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { readMeta } from "../../../storage/bolt/index.ts";
import { ImageCancelled, PinnedImage } from "./image.ts";

serverTest(
  "an image has the meta pages of its commit, and lasts until its last holder closes",
  async ({ leader }) => {
    const { db } = leader.member;
    await leader.member.committed();
    const pin = db.pin();
    const meta = readMeta(pin.meta);
    assert.ok(typeof meta !== "string");
    let closes = 0;
    // The file below makes its pages up, so they cannot have the right checksums.
    const unchecked = { ...pin, filter: () => {} };
    const image = new PinnedImage(unchecked, {
      read: async (offset, into) => void into.fill(offset / db.pageSize),
      close: () => closes++,
    });
    const [first, second] = [image.hold(), image.hold()];
    const [zero, rest] = [new Uint8Array(db.pageSize), new Uint8Array(2 * db.pageSize)];
    await first.read(0, zero);
    await second.read(db.pageSize, rest);
    assert.deepEqual(
      [readMeta(zero), readMeta(rest), rest.at(-1)],
      [meta, { ...meta, txid: meta.txid - 1 }, 2],
    );
    first.close();
    first.close();
    assert.equal(closes, 0);
    second.close();
    assert.equal(closes, 1);
  },
);

serverTest(
  "a cancelled image keeps its pages until the read under way ends",
  async ({ leader }) => {
    const { db } = leader.member;
    await leader.member.committed();
    const disk = Promise.withResolvers<void>();
    const image = new PinnedImage(db.pin(), { read: () => disk.promise, close: () => {} });
    const holder = image.hold();
    const read = () => holder.read(2 * db.pageSize, new Uint8Array(db.pageSize));
    const reading = read();
    image.cancel();
    assert.equal(db.pins, 1);
    disk.resolve();
    await assert.rejects(reading, ImageCancelled);
    assert.equal(db.pins, 0);
    await assert.rejects(read(), ImageCancelled);
  },
);

serverTest("a closed image keeps its pages until the read under way ends", async ({ leader }) => {
  const { db } = leader.member;
  await leader.member.committed();
  const disk = Promise.withResolvers<void>();
  const holder = new PinnedImage(db.pin(), { read: () => disk.promise, close: () => {} }).hold();
  const reading = holder.read(2 * db.pageSize, new Uint8Array(db.pageSize));
  holder.close();
  assert.equal(db.pins, 1);
  disk.resolve();
  await assert.rejects(reading, /closed during a read/);
  assert.equal(db.pins, 0);
});

serverTest("a read of parts of pages checks the whole pages", async ({ leader }) => {
  const { db } = leader.member;
  await leader.member.committed();
  const file = Uint8Array.from({ length: 4 * db.pageSize }, (_, at) => at % 251);
  const checked: number[] = [];
  const filter = (first: number, { length }: Uint8Array): void => void checked.push(first, length);
  const read = async (at: number, into: Uint8Array): Promise<void> =>
    into.set(file.subarray(at, at + into.length));
  const holder = new PinnedImage({ ...db.pin(), filter }, { read, close: () => {} }).hold();
  const [offset, part] = [3 * db.pageSize - 4, new Uint8Array(10)];
  await holder.read(offset, part);
  holder.close();
  assert.deepEqual(part, file.subarray(offset, offset + part.length));
  assert.deepEqual(checked, [2, 2 * db.pageSize]);
});
