import { createHash, hash, randomUUID } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { EMPTY_BYTES, equalBytes, spareMemory, systemErrorText } from "../../common/base/index.ts";
import { BlockWriter, fileSink, readBlocks } from "../../common/files/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { type Identity, StoreError } from "../../storage/archive/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { nodeFileIo, PageFile, withPages } from "../../storage/disk/index.ts";
import { readMain, readSub, revisionKey, storedRevisionOf } from "../../storage/mvcc/index.ts";
import { checkStoredRevision, storedIndexOf } from "../../state/apply/index.ts";
import { oldestTimeOf } from "../../state/times/index.ts";
import type { SnapshotFile } from "./steps/events.ts";

const CACHE_BYTES = 1024 * 1024;
/**
 * The file is synced in steps of this size. The system would write gigabytes of it at once, and the
 * log of a member on the same disk would wait behind them.
 */
const SYNC_BYTES = 4 * 1024 * 1024;
/** The ratio of two sampled revisions. A billion revisions give 375 samples, and 2^53 give 700. */
const SAMPLE_RATIO = 1.05;

/**
 * Stores the pieces of a snapshot in a temporary file, and checks them against the SHA-256 in the
 * last piece. The file is needed for two reasons: the snapshot's index and revision can be read
 * only from the complete snapshot, and a slow destination must not keep the member from reusing
 * pages. The file is unlinked at once, so a killed process leaves no copy on the disk. The pieces
 * are given back to `spareMemory`.
 */
export function fetchSnapshot(
  pieces: AsyncIterable<Uint8Array>,
  directory: string,
): Promise<SnapshotFile> {
  return keep(checked(pieces), directory);
}

/**
 * The identity of a snapshot from the destination. Undefined, with a warning, if it is damaged or
 * `tempDir` has no space for it: that must not keep the next snapshot from being stored.
 */
export async function identifyStored(
  chunks: AsyncIterable<Uint8Array>,
  { tempDir, logger }: { readonly tempDir: string; readonly logger: Logger },
): Promise<Identity | undefined> {
  try {
    const file = await keep(chunks, tempDir);
    await file.close();
    return file.identity;
  } catch (error) {
    if (error instanceof StoreError) throw error;
    logger.warn("cannot check whether an earlier snapshot is of this cluster", { error });
    return undefined;
  }
}

async function* checked(pieces: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const sum = createHash("sha256");
  let last = EMPTY_BYTES;
  for await (const piece of pieces) {
    sum.update(last);
    spareMemory.give(last);
    yield (last = piece);
  }
  if (!equalBytes(sum.digest(), last)) throw new Error("the snapshot has a wrong checksum");
}

async function keep(pieces: AsyncIterable<Uint8Array>, directory: string): Promise<SnapshotFile> {
  const path = join(directory, `quord-backup-${randomUUID()}`);
  let file: FileHandle | undefined;
  try {
    const opened = (file = await open(path, "wx+", 0o600));
    await unlink(path);
    const timeMs = await store(pieces, opened);
    const facts = await factsOf(path, opened);
    return { ...facts, timeMs, chunks: () => readBlocks(opened), close: () => opened.close() };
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
  let timeMs = 0;
  const writer = new BlockWriter(fileSink(file), { syncBytes: SYNC_BYTES });
  for await (const piece of pieces) {
    timeMs ||= Date.now();
    await writer.write(piece);
  }
  await writer.flush();
  return timeMs;
}

async function factsOf(
  path: string,
  { fd }: FileHandle,
): Promise<Pick<SnapshotFile, "index" | "revision" | "identity">> {
  const io = { ...nodeFileIo, open: async () => fd, close: async () => {} };
  const pages = await PageFile.open(path, { io, cacheBytes: CACHE_BYTES });
  try {
    const db = await pages.openDb();
    await withPages(pages, () => checkStoredRevision(db));
    const read = () => ({ index: storedIndexOf(db), revision: storedRevisionOf(db) });
    const position = await withPages(pages, read);
    const changes = await sampleChanges(pages, db);
    const oldest = await withPages(pages, () => oldestTimeOf(db));
    return { ...position, identity: { oldest, changes } };
  } finally {
    await pages.close();
  }
}

/** All snapshots are sampled at the same revisions, so that their samples can be compared. */
async function sampleChanges(pages: PageFile, db: Db): Promise<Identity["changes"]> {
  const changes: Record<string, string> = {};
  const sample = (revision: number): boolean => {
    const cursor = db.bucket("key").cursor();
    if (!cursor.seek(revisionKey(revision, 0))) return false;
    const at = `${readMain(cursor.key)}.${readSub(cursor.key)}`;
    // The bump of a restore leaves an empty record, which is the same in all clusters.
    if (cursor.value.length > 0) changes[at] ??= hash("sha256", cursor.value).slice(0, 12);
    return true;
  };
  for (let next = 2; Number.isSafeInteger(next); next = Math.ceil(next * SAMPLE_RATIO)) {
    if (!(await withPages(pages, () => sample(next)))) break;
  }
  return changes;
}
