import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { verified } from "./cluster-snapshot.ts";

const data = randomBytes(100);
const file = Buffer.concat([data, hash("sha256", data, "buffer")]);

async function pass(...pieces: Uint8Array[]): Promise<Buffer> {
  const parts = [];
  for await (const part of verified(pieces)) parts.push(part);
  return Buffer.concat(parts);
}

test("a snapshot passes unchanged, wherever it is divided", async () => {
  for (let at = 0; at <= file.length; at++) {
    assert.deepEqual(await pass(file.subarray(0, at), file.subarray(at)), file);
  }
});

test("a snapshot that is cut short or damaged fails", async () => {
  for (let at = 0; at < file.length; at++) {
    await assert.rejects(pass(file.subarray(0, at)), /checksum/);
    await assert.rejects(pass(file.with(at, file[at]! ^ 1)), /checksum/);
  }
});
