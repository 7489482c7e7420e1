/** Reads a snapshot, and checks the SHA-256 at its end. */
import { createHash } from "node:crypto";
import { type FileHandle, open } from "node:fs/promises";
import { SHA256_BYTES, spareMemory } from "../../common/base/index.ts";
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { readBlocks } from "../../common/files/index.ts";

/**
 * Reads the first `bytes` of a snapshot, and passes each block to `use`, which must not keep it.
 * With `isChecked`, throws `Exit` if the digest after those bytes is not theirs.
 */
export async function readSnapshot(
  path: string,
  { bytes, isChecked }: { readonly bytes: number; readonly isChecked: boolean },
  use: (block: Uint8Array) => void | Promise<void>,
): Promise<void> {
  await using file = await open(path, "r");
  const hash = createHash("sha256");
  for await (const block of readBlocks(file, bytes)) {
    if (isChecked) hash.update(block);
    await use(block);
    spareMemory.give(block);
  }
  if (isChecked) await compareDigest(file, bytes, hash.digest());
}

async function compareDigest(file: FileHandle, position: number, digest: Buffer): Promise<void> {
  const { buffer: expected } = await file.read({ buffer: Buffer.alloc(SHA256_BYTES), position });
  if (expected.equals(digest)) return;
  throw new Exit(EXIT.error, `expected sha256 [${expected.join(" ")}], got [${digest.join(" ")}]`);
}
