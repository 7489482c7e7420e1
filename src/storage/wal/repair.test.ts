import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordEncoder } from "./record.ts";
import { findIntactRecord, isOneTornWrite, lacksPart } from "./repair.ts";

function recordsAfter(junkBytes: number): Uint8Array {
  const encoder = new RecordEncoder(5);
  encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(10) });
  encoder.state({ term: 1, vote: 0n, commit: 1 });
  const bytes = new Uint8Array(junkBytes + encoder.length + 64);
  bytes.set(encoder.view(), junkBytes);
  return bytes;
}

test("an intact record is found after junk and zeros, at a multiple of 8", () => {
  const bytes = recordsAfter(80);
  bytes.fill(0xab, 0, 40);
  assert.equal(findIntactRecord(bytes, 8), 80);
  assert.equal(findIntactRecord(recordsAfter(84), 8), -1);
});

test("a record whose length is a multiple of 256 is found too", () => {
  const encoder = new RecordEncoder(5);
  for (let length = 0; length < 600; length++) {
    encoder.reset();
    encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(length) });
    assert.equal(findIntactRecord(encoder.view(), 0), 0);
  }
});

test("zeros, junk and what is left of a record are not intact records", () => {
  assert.equal(findIntactRecord(new Uint8Array(4096), 0), -1);
  assert.equal(findIntactRecord(new Uint8Array(4096).fill(0xff), 0), -1);
  const encoder = new RecordEncoder(5);
  encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(100) });
  const whole = encoder.view();
  for (let cut = 0; cut < whole.length; cut++) {
    assert.equal(findIntactRecord(whole.subarray(0, cut), 0), -1);
  }
});

const PLACE = { offset: 40, crc: 5 };

/** One record, followed by prepared space. */
function lastRecord(dataBytes: number): { bytes: Uint8Array; end: number } {
  const encoder = new RecordEncoder(5);
  encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(dataBytes).fill(9) });
  const bytes = new Uint8Array(encoder.length + 4096);
  bytes.set(encoder.view());
  return { bytes, end: bytes.findLastIndex((byte) => byte !== 0) + 1 };
}

test("a record that is cut lacks a part, whether zeros or nothing follow", () => {
  const { bytes, end } = lastRecord(1500);
  for (let cut = 1; cut < end; cut++) {
    assert.ok(lacksPart(bytes.subarray(0, cut), PLACE), `cut at ${cut}`);
    const zeroed = bytes.slice();
    assert.ok(lacksPart(zeroed.fill(0, cut), PLACE), `zeros from ${cut}`);
  }
});

test("a record without one of its sectors lacks a part", () => {
  const { bytes } = lastRecord(1500);
  for (const [from, to] of [
    [0, 472],
    [472, 984],
    [984, 1496],
    [1496, 4096],
  ] as const) {
    assert.ok(lacksPart(bytes.slice().fill(0, from, to), PLACE), `sector at ${from}`);
  }
});

test("a flipped bit after the length field leaves the record complete", () => {
  const { bytes, end } = lastRecord(100);
  for (let bit = 64; bit < end * 8; bit++) {
    bytes[bit >>> 3]! ^= 1 << (bit & 7);
    assert.ok(!lacksPart(bytes, PLACE), `bit ${bit}`);
    bytes[bit >>> 3]! ^= 1 << (bit & 7);
  }
});

test("no flipped bit makes an entry look torn that ends in zero, as stamped ones do", () => {
  for (let dataBytes = 41; dataBytes < 49; dataBytes++) {
    const encoder = new RecordEncoder(PLACE.crc);
    encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(dataBytes).fill(9, 0, -1) });
    const bytes = Buffer.concat([encoder.view()], 1024);
    // At one of these offsets, the zero is alone in its sector. At 504 the length would be, and a
    // length that has lost its only bit then has the very bytes of a torn write.
    for (let offset = 408; offset < 504; offset += 8) {
      for (let bit = 0; bit < encoder.length * 8; bit++) {
        bytes[bit >>> 3]! ^= 1 << (bit & 7);
        assert.ok(
          !lacksPart(bytes, { ...PLACE, offset }),
          `bit ${bit} of ${dataBytes} at ${offset}`,
        );
        bytes[bit >>> 3]! ^= 1 << (bit & 7);
      }
    }
  }
});

test("three zeros at the end of a record do not explain a flipped bit, but four can", () => {
  for (const zeros of [1, 2, 3, 4]) {
    const encoder = new RecordEncoder(PLACE.crc);
    encoder.entry({ term: 1, index: 1, type: 0, data: new Uint8Array(40).fill(9, 0, -zeros) });
    const bytes = Buffer.concat([encoder.view()], 1024);
    bytes[bytes.lastIndexOf(9)]! ^= 1;
    assert.equal(lacksPart(bytes, PLACE), zeros === 4, `${zeros} zeros`);
  }
});

test("a record whose length became zero is complete", () => {
  const { bytes } = lastRecord(100);
  assert.ok(!lacksPart(bytes.fill(0, 0, 8), PLACE));
});

test("a write is torn whichever of its sectors are missing, wherever their borders fall", () => {
  const encoder = new RecordEncoder(0);
  const state = { term: 3, vote: 2n ** 63n, commit: 200 };
  const [starts, crcs] = [[0], [0]];
  encoder.state(state);
  for (const index of [201, 202]) {
    starts.push(encoder.length);
    crcs.push(encoder.crc);
    encoder.entry({ term: 3, index, type: 0, data: Buffer.alloc(600, 7) });
  }
  starts.push(encoder.length);
  crcs.push(encoder.crc);
  encoder.state(state);
  for (let begin = 0; begin < 512; begin += 8) {
    const whole = Buffer.concat([Buffer.alloc(begin), encoder.view()], 4 * 512);
    for (let lost = 1; lost < 2 ** 4; lost++) {
      const file = whole.map((byte, at) => ((lost >> Math.floor(at / 512)) & 1 ? 0 : byte));
      const changed = file.findIndex((byte, at) => byte !== whole[at]);
      if (changed < 0) continue;
      const offset = begin + starts.findLast((start) => begin + start <= changed)!;
      const rest = file.subarray(offset);
      const place = { offset, intact: findIntactRecord(rest, 8), index: 201, commit: 199 };
      const crc = crcs[starts.indexOf(offset - begin)]!;
      const isTorn =
        place.intact < 0 ? lacksPart(rest, { offset, crc }) : isOneTornWrite(rest, place);
      assert.ok(isTorn, `from ${begin} on, without the sectors ${lost.toString(2)}`);
    }
  }
});

test("a torn hard state does not excuse a lost sector in a write that ended before it", () => {
  const encoder = new RecordEncoder(0);
  for (const index of [201, 202]) {
    encoder.entry({ term: 3, index, type: 0, data: Buffer.alloc(1200, 7) });
    encoder.state({ term: 3, vote: 2n ** 63n, commit: index - 1 });
  }
  for (let offset = 0; offset < 512; offset += 8) {
    const file = Buffer.concat([Buffer.alloc(offset), encoder.view()]);
    const lastSector = Math.floor((file.length - 1) / 512) * 512;
    const rest = file.fill(0, 512, 1024).fill(0, lastSector).subarray(offset);
    const place = { offset, intact: findIntactRecord(rest, 8), index: 201, commit: 199 };
    assert.ok(place.intact > 0 && !isOneTornWrite(rest, place), `from ${offset} on`);
  }
});
