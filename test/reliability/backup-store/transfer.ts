/** Sends a snapshot that does not compress to an archive, and reads it again. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { type Archive, readSnapshot, RunWriter } from "../../../src/storage/archive/index.ts";
import { CLUSTER, snap } from "../../../src/storage/archive/testkit.ts";

export async function* noise(
  mebibytes: number,
  hash = createHash("sha1"),
): AsyncIterable<Uint8Array> {
  for (let left = mebibytes * 16; left > 0; left--) {
    const chunk = randomBytes(64 * 1024);
    hash.update(chunk);
    yield chunk;
  }
}

export async function thereAndBack(archive: Archive, mebibytes: number): Promise<void> {
  const [sent, received] = [createHash("sha1"), createHash("sha1")];
  const snapshot = await snap(new RunWriter(archive, CLUSTER), 1, noise(mebibytes, sent));
  for await (const chunk of (await readSnapshot(archive, snapshot)).file) received.update(chunk);
  assert.equal(received.digest("hex"), sent.digest("hex"));
}
