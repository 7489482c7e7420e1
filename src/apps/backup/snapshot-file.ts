import { createHash, randomUUID } from "node:crypto";
import { type FileHandle, open, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { allocBytes, EMPTY_BYTES, equalBytes, systemErrorText } from "../../common/base/index.ts";
import { nodeFileIo, PageFile, withPages } from "../../storage/disk/index.ts";
import { storedRevisionOf } from "../../storage/mvcc/index.ts";
import { storedIndexOf } from "../../state/apply/index.ts";
import type { SnapshotFile } from "./steps/events.ts";

const CHUNK_BYTES = 256 * 1024;
const CACHE_BYTES = 1024 * 1024;
/**
 * The file is synced in steps of this size. The system would write gigabytes of it at once, and the
 * log of a member on the same disk would wait behind them.
 */
const SYNC_BYTES = 4 * 1024 * 1024;

/**
 * Stores the pieces of a snapshot in a temporary file, and checks them against the SHA-256 in the
 * last piece. The file is needed for two reasons: the snapshot's index and revision can be read
 * only from the complete snapshot, and a slow destination must not keep the member from reusing
 * pages. The file is unlinked at once, so a killed process leaves no copy on the disk.
 */
export async function fetchSnapshot(
  pieces: AsyncIterable<Uint8Array>,
  directory: string,
): Promise<SnapshotFile> {
  const path = join(directory, `quord-backup-${randomUUID()}`);
  let file: FileHandle | undefined;
  try {
    const opened = (file = await open(path, "wx+", 0o600));
    await unlink(path);
    const timeMs = await store(pieces, opened);
    const position = await positionOf(path, opened);
    return { ...position, timeMs, chunks: () => chunksOf(opened), close: () => opened.close() };
  } catch (error) {
    await file?.close();
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    const reason = systemErrorText(error as Error);
    throw new Error(`cannot keep a snapshot in ${directory} (see --temp-dir): ${reason}`, {
      cause: error,
    });
  }
}

async function store(pieces: AsyncIterable<Uint8Array>, file: FileHandle): Promise<number> {
  const hash = createHash("sha256");
  let timeMs = 0;
  let last = EMPTY_BYTES;
  let unsynced = 0;
  async function* hashed(): AsyncIterable<Uint8Array> {
    for await (const piece of pieces) {
      timeMs ||= Date.now();
      hash.update(last);
      yield (last = piece);
      unsynced += piece.length;
      if (unsynced < SYNC_BYTES) continue;
      await file.datasync();
      unsynced = 0;
    }
  }
  await writeFile(file, hashed());
  if (!equalBytes(hash.digest(), last)) throw new Error("the snapshot has a wrong checksum");
  return timeMs;
}

async function positionOf(
  path: string,
  { fd }: FileHandle,
): Promise<Pick<SnapshotFile, "index" | "revision">> {
  const io = { ...nodeFileIo, open: async () => fd, close: async () => {} };
  const pages = await PageFile.open(path, { io, cacheBytes: CACHE_BYTES });
  try {
    const db = await pages.openDb();
    const read = () => ({ index: storedIndexOf(db), revision: storedRevisionOf(db) });
    return await withPages(pages, read);
  } finally {
    await pages.close();
  }
}

async function* chunksOf(file: FileHandle): AsyncIterable<Uint8Array> {
  for (let position = 0; ; ) {
    const { buffer, bytesRead } = await file.read(allocBytes(CHUNK_BYTES), { position });
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
