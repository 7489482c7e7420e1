import { constants, copyFile } from "node:fs/promises";
import { copyBytes } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { type api, entryTimeMs, isRequest } from "../../../wire/proto/index.ts";
import {
  type DataDir,
  PageFile,
  readEntries,
  readOnlyFileIo,
  readWal,
} from "../../../storage/disk/index.ts";
import type { ClusterMember } from "../../../state/cluster/index.ts";
import { verifyDirectory } from "../../../server/data-dir/index.ts";
import { Replay } from "../../../server/replay/index.ts";
import { CACHE_BYTES } from "../database.ts";
import { SETTINGS } from "../later-entries.ts";
import type { Utl } from "../utl.ts";

/** What a stopped member has at the end of its log. */
export interface OldState {
  readonly clusterId: bigint;
  readonly self: ClusterMember;
  /** The members before and after the replay. The last change may never have been committed. */
  readonly memberLists: readonly (readonly ClusterMember[])[];
  readonly removedIds: readonly bigint[];
  /** The position of the last entry. */
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** The leader's time of the last write; 0 if that is unknown. */
  readonly timeMs: number;
  readonly counts: Replay["counts"];
  /** The alarms that were raised. The copy no longer has them. */
  readonly alarms: readonly api.AlarmMember[];
}

/**
 * Checks a locked directory, copies its database to `path`, and applies the whole log to the copy.
 * That includes entries which are not marked as committed: a member hears of a commit later than
 * the client does. Throws `Exit`, DamagedError, ReplayError and the errors of files.
 */
export async function replayDirectory(utl: Utl, dir: DataDir, path: string): Promise<OldState> {
  const progress = (bytes: number) => utl.longProgress("verifying", bytes);
  const { database } = await verifyDirectory(dir, {
    lock: async () => {},
    progress,
    acceptsOtherHistory: true,
  });
  await copyFile(database.path, path, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
  const file = await PageFile.open(path, { cacheBytes: CACHE_BYTES });
  const replay = await Replay.on(file, { settings: SETTINGS });
  try {
    return await replayLog(replay, dir);
  } finally {
    await replay.close();
  }
}

async function replayLog(replay: Replay, dir: DataDir): Promise<OldState> {
  const refusal = replay.versionRefusal;
  if (refusal !== undefined)
    throw new Exit(EXIT.error, `this release cannot use the data in ${dir.path}: ${refusal}`);
  const log = await readWal(readOnlyFileIo, dir.wal);
  const before = replay.members;
  let { term } = log.snapshot;
  let timeMs = await replay.timeOf(replay.revision);
  for await (const entries of readEntries(readOnlyFileIo, dir.wal, log)) {
    for (const entry of entries) {
      term = entry.term;
      if (isRequest(entry)) timeMs = entryTimeMs(entry.data);
      // The state may keep parts of an entry, whose bytes the next read overwrites.
      if (entry.index > replay.index)
        await replay.apply([{ ...entry, data: copyBytes(entry.data) }]);
    }
  }
  const { clusterId, nodeId } = log.metadata;
  const { members, removedIds, index, revision, counts } = replay;
  const self = [...members, ...before].find(({ id }) => id === nodeId);
  if (self === undefined) {
    throw new Exit(
      EXIT.error,
      `the member in ${dir.path} never caught up with its cluster, or was removed from it. ` +
        "Use another member or a backup; see docs/guides/recovery.md",
    );
  }
  const position = { index, term, revision, timeMs };
  const alarms = await replay.finish();
  return {
    clusterId,
    self,
    memberLists: [before, members],
    removedIds,
    ...position,
    counts,
    alarms,
  };
}
