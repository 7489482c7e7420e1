import { constants, existsSync } from "node:fs";
import { join } from "node:path";
import { DamageError } from "../../common/base/index.ts";
import type { Progress } from "../../common/command-line/index.ts";
import {
  type DataDir,
  openLocked,
  PageFile,
  readOnlyFileIo as io,
  readWal,
  runSlices,
  SnapshotFiles,
  type WalContent,
  walExists,
} from "../../storage/disk/index.ts";
import { storedRevisionOf } from "../../storage/mvcc/index.ts";
import { storedIndexOf } from "../../state/apply/index.ts";
import { namingDamage, readingPages } from "./damage.ts";
import { isOver, readRecord } from "./damage-record.ts";
import { DamagedError, refuseGap } from "./refusals.ts";

/** Each page is read once, so the cache need only hold branches. */
const CACHE_BYTES = 8 * 1024 * 1024;

/** A data directory in which no damage was found. */
export interface Verified {
  readonly database: {
    readonly path: string;
    readonly bytes: number;
    readonly revision: number;
    /** The index of the last applied entry. */
    readonly storedIndex: number;
    /** If false, only the structure of the file could be checked. */
    readonly hasChecksum: boolean;
    /** If false, etcd could destroy the file by writing to it. A start of quord mends that. */
    readonly isSafeForEtcd: boolean;
  };
  readonly log: { readonly path: string; readonly lastIndex: number; readonly isTorn: boolean };
}

export interface VerifyOptions {
  /** Locks the open page file against a running member. */
  readonly lock: (fd: number) => Promise<void>;
  /** Begins to show the progress through a file of this size. */
  readonly progress: (bytes: number) => Pick<Progress, "update" | "clear">;
  /** Whether a member passes that has stopped for its history. Its files are intact. */
  readonly acceptsOtherHistory?: boolean;
}

/**
 * Checks the files that a start would read, and writes nothing. Throws DamagedError for damage,
 * also if the member has recorded it earlier, and the errors of `lock` and of the system.
 */
export async function verifyDirectory(dir: DataDir, options: VerifyOptions): Promise<Verified> {
  const path = join(dir.snap, "db");
  let fd: number | undefined;
  try {
    if (!existsSync(path)) throw new DamageError("database", "the file is missing");
    fd = await openLocked(io, path, constants.O_RDONLY, options.lock);
    if (!(await walExists(io, dir.wal))) throw new DamageError("log", "it has no segment");
    const log = await readWal(io, dir.wal);
    const own = await verifyDatabase(path, options);
    const isBehind = own.storedIndex < log.snapshot.index;
    const database = (isBehind && (await verifyReceived(dir, log, options))) || own;
    refuseGap(database, log, { database: database.path, log: dir.wal });
    const recorded = await readRecord(io, dir);
    const isAccepted = options.acceptsOtherHistory === true && recorded?.part === "history";
    if (recorded !== undefined && !isAccepted && !isOver(recorded, database))
      throw new DamagedError(recorded);
    return { database, log: { path: dir.wal, lastIndex: log.lastIndex, isTorn: log.tail.torn } };
  } catch (error) {
    throw namingDamage(error, dir);
  } finally {
    if (fd !== undefined) await io.close(fd);
  }
}

/** After a crash, the log may continue a leader's page file that has not been renamed yet. */
async function verifyReceived(
  { snap }: DataDir,
  { snapshot: { index } }: WalContent,
  options: VerifyOptions,
): Promise<Verified["database"] | undefined> {
  const snapshots = new SnapshotFiles({ directory: snap, io, kept: 0, warn: () => {} });
  if (!(await snapshots.hasDatabase(index))) return undefined;
  return verifyDatabase(snapshots.databasePath(index), options);
}

async function verifyDatabase(path: string, options: VerifyOptions): Promise<Verified["database"]> {
  const file = await PageFile.open(path, { io, cacheBytes: CACHE_BYTES });
  const progress = options.progress(file.sizeBytes);
  try {
    return await readingPages(path, async () => {
      if (await file.isBlank()) throw new DamageError("database", "the file is empty");
      const db = await file.openDb();
      const check = db.check();
      await runSlices(file, check.run(), () => progress.update(check.pagesRead * db.pageSize));
      if (check.problems.length > 0) throw new DamageError("database", check.problems[0]!);
      const position = { revision: storedRevisionOf(db), storedIndex: storedIndexOf(db) };
      return {
        path,
        bytes: db.sizeInPages * db.pageSize,
        ...position,
        hasChecksum: db.hasChecksum,
        isSafeForEtcd: check.flaws.length === 0,
      };
    });
  } finally {
    progress.clear();
    await file.close();
  }
}
