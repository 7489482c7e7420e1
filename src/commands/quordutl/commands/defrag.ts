import { rename, rm, truncate } from "node:fs/promises";
import { dirname } from "node:path";
import { formatDuration, formatBytes } from "../../../common/base/index.ts";
import {
  EXIT,
  Exit,
  offering,
  type Progress,
  required,
  stringFlag,
} from "../../../common/command-line/index.ts";
import { detachPipeLock, retryWhileInUse, system } from "../../../common/system/index.ts";
import type { Db } from "../../../storage/bolt/index.ts";
import { commitTo, PageFile, runSlices } from "../../../storage/disk/index.ts";
import { changeDatabase, databasePath, type OpenDatabase, syncPath } from "../database.ts";
import { define } from "../define.ts";
import type { Utl } from "../utl.ts";

/**
 * The copy is committed whenever it has this many pending puts or bytes, so that the pages of one
 * commit fit into memory.
 */
const PUTS_PER_COMMIT = 10_000;
const BYTES_PER_COMMIT = 16 * 1024 * 1024;
const FILL_PERCENT = 0.9;

export const defrag = define({
  use: "defrag",
  long: `
The member must be stopped. "quordctl defrag" does the same while it runs.`,
  example: "quordutl defrag --data-dir=default.etcd",
  flags: {
    "data-dir": offering("directories", required(stringFlag("the data directory of the member"))),
  },
  run: async ({ context: utl }, flags) => {
    const dataDir = flags["data-dir"];
    const path = databasePath(dataDir);
    try {
      await changeDatabase(utl, path, (opened) => rewrite(utl, path, opened));
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const status = error instanceof Exit ? error.status : EXIT.error;
      throw new Exit(status, `Failed to defragment etcd data[${dataDir}] (${reason})`);
    }
  },
});

interface Sizes {
  readonly file: number;
  readonly inUse: number;
}

/**
 * Copies the database without its free pages, and replaces the database by the copy. The old file
 * stays locked until the end, so that no server opens it meanwhile.
 */
async function rewrite(utl: Utl, path: string, { db, file }: OpenDatabase): Promise<void> {
  const started = performance.now();
  const before = sizesOf(db);
  utl.log("backend/backend.go:532", "defragmenting", {
    path,
    "current-db-size-bytes": before.file,
    "current-db-size": formatBytes(before.file),
    "current-db-size-in-use-bytes": before.inUse,
    "current-db-size-in-use": formatBytes(before.inUse),
  });

  const temporary = `${path}.tmp.defrag`;
  await rm(temporary, { force: true });
  const after = await copyTo(utl, temporary, db, before).catch(async (error: unknown) => {
    // The unfinished copy may be what fills the disk.
    await rm(temporary, { force: true });
    throw error;
  });
  // Windows replaces only a closed file. A server that ran before the rename would lose its writes.
  const unlock = detachPipeLock(file.fd);
  if (!system.replacesOpenFiles) await file.close();
  await retryWhileInUse(() => rename(temporary, path)).finally(unlock);
  await syncPath(dirname(path));
  utl.log("backend/backend.go:602", "finished defragmenting directory", {
    path,
    "current-db-size-bytes-diff": after.file - before.file,
    "current-db-size-bytes": after.file,
    "current-db-size": formatBytes(after.file),
    "current-db-size-in-use-bytes-diff": after.inUse - before.inUse,
    "current-db-size-in-use-bytes": after.inUse,
    "current-db-size-in-use": formatBytes(after.inUse),
    took: formatDuration(performance.now() - started),
  });
}

/** Copies all keys and values to a new file. */
async function copyTo(utl: Utl, path: string, db: Db, { inUse }: Sizes): Promise<Sizes> {
  const progress = utl.progress("defragmenting", inUse);
  const to = await PageFile.open(path);
  let after: Sizes;
  try {
    const copy = await to.openDb();
    await copyAll(db, to, copy, progress);
    after = sizesOf(copy);
  } finally {
    progress.clear();
    await to.close();
  }
  await truncate(path, after.file);
  await syncPath(path);
  return after;
}

function sizesOf(db: Db): Sizes {
  return { file: db.sizeInPages * db.pageSize, inUse: db.inUseBytes };
}

async function copyAll(from: Db, file: PageFile, to: Db, progress: Progress): Promise<void> {
  await runSlices(file, to.recoverFreePages());
  let done = 0;
  let pendingBytes = 0;
  for (const name of from.bucketNames()) {
    const target = to.bucket(name, { fillPercent: FILL_PERCENT });
    target.packing = "tight";
    const cursor = from.bucket(name).cursor({ passing: true });
    for (let found = cursor.first(); found; found = cursor.next()) {
      const { key, value } = cursor;
      target.put(key, value);
      pendingBytes += key.length + value.length;
      if (to.pendingOperations < PUTS_PER_COMMIT && pendingBytes < BYTES_PER_COMMIT) continue;
      done += pendingBytes;
      pendingBytes = 0;
      await commitTo(file, to);
      progress.update(done);
    }
  }
  await commitTo(file, to);
}
