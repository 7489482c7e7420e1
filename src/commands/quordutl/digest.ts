/** Reads a snapshot, and checks the SHA-256 at its end. */
import { createHash } from "node:crypto";
import { open } from "node:fs/promises";
import { SHA256_BYTES, spareMemory } from "../../common/base/index.ts";
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { readBlocks } from "../../common/files/index.ts";

interface Reading {
  readonly bytes: number;
  readonly isChecked: boolean;
  /** Appended to the error for a wrong digest. */
  readonly advice?: string;
}

/**
 * Reads the first `bytes` of a snapshot, and passes each block to `use`, which must not keep it.
 * With `isChecked`, throws `Exit` if the digest after those bytes is not theirs.
 */
export async function readSnapshot(
  path: string,
  { bytes, isChecked, advice = "" }: Reading,
  use: (block: Uint8Array) => void | Promise<void>,
): Promise<void> {
  await using file = await open(path, "r");
  const hash = createHash("sha256");
  for await (const block of readBlocks(file, bytes)) {
    if (isChecked) hash.update(block);
    await use(block);
    spareMemory.give(block);
  }
  if (!isChecked) return;
  const { buffer } = await file.read({ buffer: Buffer.alloc(SHA256_BYTES), position: bytes });
  const digest = hash.digest();
  if (buffer.equals(digest)) return;
  const difference = `expected sha256 [${buffer.join(" ")}], got [${digest.join(" ")}]`;
  throw new Exit(EXIT.error, difference + advice);
}
