import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { BlockWriter, fileSink } from "./block-writer.ts";
import { readBlocks } from "./read-blocks.ts";

const MIB = 1024 * 1024;
const succeed = async (): Promise<void> => {};

test("pieces of any size, whose memory is reused, are written and read back in order", async () => {
  await using file = await open(join(freshDir(), "file"), "w+");
  const writer = new BlockWriter(fileSink(file), { syncBytes: 2 * MIB });
  const pieces = [0, 1, MIB - 1, MIB, 3 * MIB + 5, 7].map((length) => randomBytes(length));
  const whole = Buffer.concat(pieces);
  for (const piece of pieces) {
    await writer.write(piece);
    piece.fill(0);
  }
  await writer.flush();
  assert.equal(writer.sizeBytes, whole.length);
  for (const bytesMax of [0, MIB, MIB + 1, Infinity]) {
    const read = Buffer.concat(await Array.fromAsync(readBlocks(file, bytesMax)));
    assert.ok(read.equals(whole.subarray(0, bytesMax)), `up to ${bytesMax}`);
  }
});

test("writes go on during a sync, but only until the next one is due", async () => {
  const synced = Promise.withResolvers<void>();
  let written = 0;
  const write = async (block: Uint8Array): Promise<void> => void (written += block.length);
  const writer = new BlockWriter({ write, sync: () => synced.promise }, { syncBytes: 2 * MIB });
  const writing = writer.write(new Uint8Array(8 * MIB)).then(() => writer.flush());
  await new Promise(setImmediate);
  assert.equal(written, 4 * MIB);
  synced.resolve();
  await writing;
  assert.equal(written, 8 * MIB);
});

test("one failed write or sync fails the file, although later ones would succeed", async () => {
  for (const name of ["write", "sync"]) {
    for (const failing of [1, 2, 3]) {
      let calls = 0;
      const failOnce = async (): Promise<void> => {
        if (++calls === failing) throw new Error("EIO");
      };
      const sink = { write: succeed, sync: succeed, [name]: failOnce };
      const writer = new BlockWriter(sink, { syncBytes: MIB });
      await assert.rejects(
        writer.write(new Uint8Array(3 * MIB)).then(() => writer.flush()),
        /EIO/,
      );
    }
  }
});
