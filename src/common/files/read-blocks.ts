import type { FileHandle } from "node:fs/promises";
import { spareMemory } from "../base/index.ts";

const BLOCK_BYTES = 512 * 1024;

/**
 * Yields a file from its beginning, up to `bytesMax`. A thread reads the next block while the
 * caller works on this one. The blocks are from `spareMemory`, and the caller may give them back.
 */
export async function* readBlocks(
  file: FileHandle,
  bytesMax = Infinity,
): AsyncIterable<Uint8Array> {
  let position = 0;
  const readNext = async (): Promise<Uint8Array> => {
    const block = spareMemory.take(Math.min(BLOCK_BYTES, bytesMax - position));
    const { bytesRead } = await file.read({ buffer: block, position });
    position += bytesRead;
    return block.subarray(0, bytesRead);
  };
  let reading = readNext();
  for (let block = await reading; block.length > 0; block = await reading) {
    reading = readNext();
    // The next wait for this read reports its error.
    reading.catch(() => {});
    yield block;
  }
}
