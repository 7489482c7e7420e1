import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/common/base/index.ts";
import { BLOCK_BYTES, drawCuts, readEpochs, SECTOR_BYTES, survivors } from "./block-log.ts";

function header(...numbers: bigint[]): Buffer {
  const sector = Buffer.alloc(SECTOR_BYTES);
  for (const [i, number] of numbers.entries()) sector.writeBigUInt64LE(number, 8 * i);
  return sector;
}

test("a flush ends an epoch, and a second flush makes no empty one", () => {
  const [bytes, flush] = [Buffer.alloc(2 * SECTOR_BYTES, 7), header(0n, 0n, 1n)];
  const log = Buffer.concat([header(), header(3n, 2n), bytes, flush, flush]);
  assert.deepEqual(readEpochs(log), [
    { writes: [{ offset: 3 * SECTOR_BYTES, bytes }], end: 4 * SECTOR_BYTES },
    { writes: [], end: log.length },
  ]);
});

test("a log with a discard is refused", () => {
  assert.throws(() => readEpochs(Buffer.concat([header(), header(0n, 8n, 4n)])), /no write/);
});

test("cuts are spread evenly, and one more loses all of the last epoch", () => {
  const cuts = drawCuts(new Prng(1), { first: 4, last: 6, count: 7 });
  assert.equal(cuts.map(({ epoch }) => epoch).join(""), "4455666");
  assert.equal(cuts[4]!.keptPercent, 0);
});

test("a cut tears all but the superblock, and keeps each piece by its chance", () => {
  const writes = [{ offset: 0, bytes: new Uint8Array(BLOCK_BYTES + 2 * SECTOR_BYTES) }];
  const kept = (keptPercent: number): string[] =>
    survivors(new Prng(1), writes, { keptPercent, pieceBytes: SECTOR_BYTES, superblock: 0 }).map(
      ({ offset, bytes }) => `${offset}+${bytes.length}`,
    );
  assert.deepEqual(kept(100), ["0+4096", "4096+512", "4608+512"]);
  assert.deepEqual(kept(0), []);
});
