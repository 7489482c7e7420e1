/**
 * `--force-new-cluster` on a member that has other voters. Those may have committed writes that this
 * member lacks, so the revision must be bumped. No entry of the log can say that. The member
 * therefore makes a snapshot of its own, and installs it as it would a leader's:
 *
 * 1. A copy of the page file gets the whole log, the bump, and this member as its only one.
 * 2. One write to the log commits the snapshot. After a crash before it, nothing has changed. After
 *    it, any start of quord or etcd puts the copy in place, with or without the flag.
 *
 * The snapshot's index is that of no entry. So no log leads across the bump: members that join get
 * a snapshot, and a backup begins a new timeline.
 */
import { copyBytes, formatBytes } from "../../common/base/index.ts";
import { Exit } from "../../common/command-line/index.ts";
import { api, EMPTY_CONF_STATE } from "../../wire/proto/index.ts";
import {
  DiskError,
  DurableLog,
  type OpenedWal,
  type PageFile,
  type SnapshotFiles,
} from "../../storage/disk/index.ts";
import { v2StoreJson } from "../../storage/wal/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import type { Host } from "../process/index.ts";
import { Replay, ReplayError } from "../replay/index.ts";
import { checkClock, foundDatabase, type Founding, revisionByClock } from "../restore/index.ts";
import type { Examined } from "./examine.ts";
import { keptEntries, planForcing, unnamedMember } from "./force-new-cluster.ts";
import { openPageFile } from "./page-file.ts";
import { BootError } from "./refusals.ts";

const COPY_BYTES = 1024 * 1024;

export interface ForcedDirectory
  extends Pick<Examined, "parts" | "pageFile" | "state" | "acceptsDamage"> {
  readonly opened: OpenedWal;
  readonly snapshots: SnapshotFiles;
  readonly host: Host;
}

/**
 * Resolves to false, and changes nothing, if the member has no other voter. Otherwise the caller
 * must close the directory, and open it again. Rejects with BootError and the errors of files.
 */
export async function dropOtherVoters(directory: ForcedDirectory): Promise<boolean> {
  const { opened, state, snapshots, parts } = directory;
  const { memberId } = parts.ids;
  const { members, term } = await planForcing(opened, state);
  if (![...members].some(([id, role]) => id !== memberId && role === "voter")) return false;
  const position = { index: opened.lastIndex + 1, term };
  let founding: Founding;
  try {
    // The copy of an interrupted attempt would take the space of this one.
    await snapshots.removeDatabases();
    await copyAsSnapshot(directory.pageFile, snapshots, position.index);
    founding = await rewriteCopy(directory, { position, lastIds: [...members.keys()] });
  } catch (error) {
    if (await snapshots.hasDatabase(position.index)) await snapshots.removeDatabase(position.index);
    throw refusalOf(error, directory.pageFile);
  }
  const meta = { ...position, confState: { ...EMPTY_CONF_STATE, voters: [memberId] } };
  const data = v2StoreJson(founding.members, "", founding.removedIds);
  const hardState = { term, vote: opened.hardState?.vote ?? 0n, commit: position.index };
  await new DurableLog(opened.wal, snapshots).installSnapshot({ meta, data }, hardState);
  return true;
}

/** A BootError for a failure that the operator can act on; any other error as it is. */
function refusalOf(error: unknown, { sizeBytes }: PageFile): unknown {
  const unchanged = "--force-new-cluster has changed nothing";
  if (error instanceof ReplayError || error instanceof Exit)
    return new BootError(`${unchanged}: ${error.message}`);
  if (!(error instanceof DiskError && ["ENOSPC", "EDQUOT"].includes(error.code))) return error;
  const advice = `Free more than ${formatBytes(sizeBytes)} for a second copy of the database`;
  return new BootError(`${unchanged}: ${error.message}. ${advice}, and start again`);
}

async function copyAsSnapshot(
  pageFile: PageFile,
  snapshots: SnapshotFiles,
  index: number,
): Promise<void> {
  const copy = await snapshots.createDatabase();
  try {
    for (let at = 0; at < pageFile.sizeBytes; at += COPY_BYTES) {
      const bytes = await pageFile.readRaw(at, Math.min(COPY_BYTES, pageFile.sizeBytes - at));
      await copy.write(bytes);
    }
  } catch (error) {
    await copy.abort();
    throw error;
  }
  await copy.finish(index);
}

interface Rewrite {
  readonly position: NonNullable<Founding["position"]>;
  /** The members at the end of the log. */
  readonly lastIds: readonly bigint[];
}

/** Resolves when the copy is the durable page file of the new cluster. */
async function rewriteCopy(directory: ForcedDirectory, rewrite: Rewrite): Promise<Founding> {
  const { opened, state, snapshots, parts, host, acceptsDamage } = directory;
  const { config, logger } = parts;
  const path = snapshots.databasePath(rewrite.position.index);
  const file = await openPageFile(path, { config, host, acceptsDamage });
  const { learnersMax, persistCheckpoints } = state.settings;
  const settings = {
    learnersMax,
    persistCheckpoints,
    leaseTtlSecondsMin: state.lessor.ttlSecondsMin,
  };
  const replay = await Replay.on(file, { settings });
  try {
    for await (const entries of keptEntries(opened, state)) {
      for (const entry of entries) {
        // The state may keep parts of an entry, whose bytes the next read overwrites.
        if (entry.index > replay.index)
          await replay.apply([{ ...entry, data: copyBytes(entry.data) }]);
      }
    }
    const founding = foundingOf(directory, replay, rewrite);
    const timeMs = await replay.timeOf(replay.revision);
    const nowMs = host.wallMs();
    checkClock({ nowMs, lastWriteMs: timeMs });
    const revision = revisionByClock(replay.revision, nowMs);
    logger.info("bumping the revision, and compacting all before it", {
      "latest-revision": replay.revision,
      "new-latest-revision": revision,
    });
    // This member keeps its id and its data, so its own alarms still hold.
    for (const { memberID, alarm } of await replay.finish({ exceptOf: founding.self.id })) {
      const name = alarm === api.ALARM_TYPE.CORRUPT ? "CORRUPT" : "NOSPACE";
      logger.warn("clearing an alarm of a dropped member", {
        from: idToHex(memberID),
        alarm: name,
      });
    }
    await foundDatabase(replay.database, founding, { revision, timeMs });
    return founding;
  } finally {
    await replay.close();
  }
}

/** The ids stay. `state` counts too, because it has the corrections for an old etcd's members. */
function foundingOf(
  { state, parts: { ids } }: ForcedDirectory,
  replay: Replay,
  { position, lastIds }: Rewrite,
): Founding {
  const known = [...replay.members, ...state.members.allKnown()];
  const stored = known.find(({ id }) => id === ids.memberId) ?? unnamedMember(ids.memberId);
  const self = { ...stored, isLearner: false };
  const gone = [...replay.removedIds, ...state.members.removedIds(), ...lastIds];
  const removedIds = [...new Set(gone)].filter((id) => id !== self.id);
  return { clusterId: ids.clusterId, self, members: [self], removedIds, position };
}
