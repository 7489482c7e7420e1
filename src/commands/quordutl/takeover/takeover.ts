/**
 * The steps of a takeover. `old-state.ts` replays the member's log on a copy of its database,
 * `old-cluster.ts` asks the other members, and `replacement.ts` exchanges the files.
 */
import { randomUUID } from "node:crypto";
import { constants, existsSync } from "node:fs";
import { join } from "node:path";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { system } from "../../../common/system/index.ts";
import { type DataDir, lockFile, nodeFileIo, walExists } from "../../../storage/disk/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import {
  checkClock,
  foundAlone,
  foundDatabase,
  revisionByClock,
  writeLog,
} from "../../../server/restore/index.ts";
import { changeDatabase, databasePath } from "../database.ts";
import { warnOfAlarms } from "../restore.ts";
import type { Utl } from "../utl.ts";
import { checkOldCluster, type PeerTlsFlags } from "./old-cluster.ts";
import { type OldState, replayDirectory } from "./old-state.ts";
import { Replacement } from "./replacement.ts";

export interface TakeoverOptions {
  readonly tls: PeerTlsFlags;
  readonly isDryRun: boolean;
  readonly isForced: boolean;
}

/** The command's answer, as `-w json` prints it. */
export interface Outcome extends Pick<OldState, "index" | "term" | "revision"> {
  readonly name: string;
  /** The time of the last write, in RFC 3339. Undefined if its leader was etcd. */
  readonly time: string | undefined;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  /** In hex. A dry run has neither this nor `newRevision`. */
  readonly clusterId?: string;
  readonly newRevision?: number;
}

/**
 * Makes the directory that of a new cluster, or finishes an interrupted takeover. Throws `Exit`,
 * DamagedError, FlagError, LockError, ReplayError and the errors of files.
 */
export function takeOver(utl: Utl, dir: DataDir, options: TakeoverOptions): Promise<Outcome> {
  // The directory's lock keeps a second takeover out, also while the database file is moved.
  return whileLocked(dir.path, dir, async () => {
    const replacement = new Replacement<Outcome>(dir);
    if (replacement.isDecided) {
      if (options.isDryRun) refuse("a takeover was interrupted; finish it without --dry-run");
      return replacement.finish();
    }
    if (!existsSync(dir.snap)) refuse(`${dir.path} is not a data directory: it has no member/snap`);
    if (!(await walExists(nodeFileIo, dir.wal)))
      refuse(`${dir.wal} has no log; if the log is elsewhere, use --wal-dir`);
    const outcome = await whileLocked(databasePath(dir.path), dir, async () => {
      try {
        await replacement.begin();
        const old = await replayDirectory(utl, dir, join(replacement.snap, "db"));
        const end = { term: old.term, index: old.index };
        if (!options.isForced) await checkOldCluster(utl, { ...old, end }, options.tls);
        if (options.isDryRun) return outcomeOf(old);
        const founded = await writeNewCluster(utl, old, replacement);
        await replacement.decide({ ...outcomeOf(old), ...founded });
        warnOfAlarms(utl, old.alarms);
        return system.replacesOpenFiles ? await replacement.finish() : undefined;
      } finally {
        // If removing fails, too, the first error is the one to report.
        if (!replacement.isDecided) await replacement.discard().catch(() => {});
      }
    });
    // Windows moves `member` only if none of its files is open, which is as good as the lock.
    return outcome ?? replacement.finish();
  });
}

function refuse(message: string): never {
  throw new Exit(EXIT.error, message);
}

/** Does not wait for the lock: a running member may replace the file, and so release the old one. */
async function whileLocked<T>(path: string, dir: DataDir, work: () => Promise<T>): Promise<T> {
  const fd = await nodeFileIo.open(path, constants.O_RDONLY);
  try {
    await lockFile(fd, dir.path);
    return await work();
  } finally {
    await nodeFileIo.close(fd);
  }
}

function outcomeOf({ self, index, term, revision, timeMs, counts }: OldState): Outcome {
  const time = timeMs === 0 ? undefined : new Date(timeMs).toISOString();
  return { name: self.name, index, term, revision, time, ...counts };
}

async function writeNewCluster(
  utl: Utl,
  { self, clusterId, removedIds, revision, timeMs }: OldState,
  { snap, wal }: Pick<DataDir, "snap" | "wal">,
): Promise<Pick<Outcome, "clusterId" | "newRevision">> {
  // Members tell the new cluster from the old by this id. Among the removed ids, every release and
  // etcd keep it, and pass it to those that join. The earlier ids cover repeated takeovers.
  const founding = { ...foundAlone(self, randomUUID()), removedIds: [...removedIds, clusterId] };
  const nowMs = Date.now();
  checkClock({ nowMs, lastWriteMs: timeMs });
  const newRevision = revisionByClock(revision, nowMs);
  const first = { revision: newRevision, timeMs };
  await changeDatabase(utl, join(snap, "db"), (opened) => foundDatabase(opened, founding, first));
  await writeLog({ directory: wal, io: nodeFileIo }, snap, founding);
  return { clusterId: idToHex(founding.clusterId), newRevision };
}
