// Integration test: it starts a Node.js without WebAssembly.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { crc32c, Prng, textToBytes } from "../index.ts";
import { FOLD_BYTES_MAX, CrcFolder } from "./crc32c-fold.ts";

/** The definition, bit by bit. Returns the checksum of each prefix. */
function prefixSums(previous: number, bytes: Uint8Array): number[] {
  const sums = [previous];
  let crc = ~previous;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
    sums.push(~crc >>> 0);
  }
  return sums;
}

test("crc32c gives the check values of the standard (RFC 3720 B.4)", () => {
  assert.equal(crc32c(0, textToBytes("123456789")), 0xe3069283);
  assert.equal(crc32c(0, new Uint8Array(32)), 0x8a9136aa);
});

test("crc32c agrees with the definition around each length at which its way changes", () => {
  assert.ok(new CrcFolder(new Int32Array(0)), "this Node.js folds");
  const random = new Prng(1);
  const bytes = Uint8Array.from({ length: 2 * FOLD_BYTES_MAX + 1000 }, () => random.below(256));
  for (const [previous, start] of [
    [0, 0],
    [0xdeadbeef, 3],
  ] as const) {
    const sums = prefixSums(previous, bytes.subarray(start));
    // Go from long to short, so that the memory holds the remains of a longer input each time.
    for (let length = sums.length - 1; length >= 0; length--) {
      if ((length + 40) % FOLD_BYTES_MAX > 1500) continue;
      assert.equal(crc32c(previous, bytes, start, start + length), sums[length], `${length}`);
    }
  }
});

test("without WebAssembly the checksum is the same", () => {
  const script = `
    const { crc32c } = await import(${JSON.stringify(import.meta.resolve("./crc32c.ts"))});
    delete globalThis.WebAssembly;
    console.log(crc32c(0, new Uint8Array(5000).fill(7)));`;
  const printed = execFileSync(process.execPath, ["--input-type=module", "-e", script]);
  assert.equal(Number(printed), crc32c(0, new Uint8Array(5000).fill(7)));
});
