import { createHash } from "node:crypto";
import { open, unlink } from "node:fs/promises";
import { concatBytes, EMPTY_BYTES, equalBytes, SHA256_BYTES } from "../../common/base/index.ts";
import { BlockWriter, fileSink } from "../../common/files/index.ts";
import { nodeFileIo, PageFile } from "../../storage/disk/index.ts";

/** A snapshot or an entry that cannot be replayed. The message says which, and why. */
export class ReplayError extends Error {}

/** A replay appends, and reads most pages once, so a larger cache would not make it faster. */
const CACHE_BYTES = 16 * 1024 * 1024;
/** The disk takes a file that stays in steps of this size, while the rest is still unpacked. */
const SYNC_BYTES = 32 * 1024 * 1024;

export interface WorkFileOptions {
  /** The file to make. */
  readonly path: string;
  /**
   * Unlinks the file at once, so that not even a killed process leaves decrypted data on the disk.
   */
  readonly isTemporary: boolean;
}

/**
 * Copies a snapshot, as `snapshot save` writes it, and opens the copy. Commits are not synced: an
 * interrupted replay begins again. Throws ReplayError, the stream's errors, and the system's.
 */
export async function openWorkFile(
  snapshot: AsyncIterable<Uint8Array>,
  { path, isTemporary }: WorkFileOptions,
): Promise<PageFile> {
  const handle = await open(path, "wx+", 0o600);
  try {
    if (isTemporary) await unlink(path);
    const syncBytes = isTemporary ? Infinity : SYNC_BYTES;
    const writer = new BlockWriter(fileSink(handle, path), { syncBytes });
    for await (const chunk of checked(snapshot)) await writer.write(chunk);
    await writer.flush();
    const own = { open: async () => handle.fd, close: () => handle.close(), sync: async () => {} };
    return await PageFile.open(path, { io: { ...nodeFileIo, ...own }, cacheBytes: CACHE_BYTES });
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/**
 * The pages of a snapshot, without the SHA-256 after them. Throws at the end if they do not match
 * it.
 */
async function* checked(snapshot: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const hash = createHash("sha256");
  let tail = EMPTY_BYTES;
  let pagesBytes = 0;
  for await (const chunk of snapshot) {
    const [before, last] =
      chunk.length < SHA256_BYTES ? [EMPTY_BYTES, concatBytes([tail, chunk])] : [tail, chunk];
    tail = last.subarray(-SHA256_BYTES);
    for (const pages of [before, last.subarray(0, -SHA256_BYTES)]) {
      pagesBytes += pages.length;
      hash.update(pages);
      yield pages;
    }
  }
  if (pagesBytes > 0 && equalBytes(hash.digest(), tail)) return;
  throw new ReplayError("the snapshot does not match the SHA-256 at its end");
}
