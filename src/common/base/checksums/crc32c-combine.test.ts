import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../prng.ts";
import { combineCrc32c } from "./crc32c-combine.ts";
import { crc32c } from "./crc32c.ts";

test("combined checksums equal the checksum of both inputs, for each byte of the length", () => {
  const prng = new Prng(1);
  const random = Array.from({ length: 200 }, () => prng.below(100_000));
  const pattern = Uint8Array.from({ length: 1009 }, () => prng.below(256));
  const bytes = Buffer.alloc(2 ** 24 + 259, pattern);
  for (const length of [0, 1, 255, 256, 65_535, 65_536, bytes.length, ...random]) {
    const first = prng.next();
    const second = bytes.subarray(0, length);
    assert.equal(combineCrc32c(first, crc32c(0, second), length), crc32c(first, second));
  }
});
