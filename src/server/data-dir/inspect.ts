import { statSync } from "node:fs";
import { join } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import {
  type DataDir,
  dataDirPaths,
  PageFile,
  readOnlyFileIo as io,
  readWal,
  refuseUnfinishedRestore,
  runSlices,
  SnapshotFiles,
  walExists,
  withPages,
} from "../../storage/disk/index.ts";
import { checkStoredRevision, type State, storedIndexOf } from "../../state/apply/index.ts";
import type { ClusterMember } from "../../state/cluster/index.ts";
import type { Config } from "../config/index.ts";
import { machine } from "../process/index.ts";
import { namingDamage, readingPages } from "./damage.ts";
import { readRecord } from "./damage-record.ts";
import { auditDirectory } from "./older-release.ts";
import {
  BootError,
  DamagedError,
  refuseGap,
  refuseLostMember,
  refuseMember,
  refuseVersions,
} from "./refusals.ts";
import { newState } from "./state.ts";

/** The findings about a data directory. Fields that could not be read are 0 or empty. */
export interface Inspection {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** The cluster version, such as `3.5.0`. */
  readonly version: string;
  /** The members by raft's configuration; those of the page file if the directory is refused. */
  readonly members: readonly ClusterMember[];
  /** Whether the page file has authentication on. */
  readonly isAuthEnabled: boolean;
  /** The faults in the page file's member list that a start corrects, as sentences. */
  readonly corrections: readonly string[];
  /** The reason for which a start would fail, with what to do about it; empty if there is none. */
  readonly refusals: readonly string[];
}

/**
 * Files that change while they are read look damaged, each time at another place. So a refusal
 * counts only when the next attempt gives the same one, or at attempt `max`. After `strict`
 * attempts, the log is read in a mode that allows for its growth.
 */
const ATTEMPTS = { strict: 2, max: 6 };

const NO_IDS = { memberId: 0n, clusterId: 0n };

/**
 * Judges a data directory as a start does, except that it does not read keys and leases. Takes no
 * lock and writes nothing, so a member may be running there. Undefined if there are no data.
 */
export async function inspectDirectory(config: Config): Promise<Inspection | undefined> {
  let before: string | undefined;
  for (let attempt = 1; ; attempt++) {
    const found = await inspect(config, { isGrowing: attempt > ATTEMPTS.strict });
    const refusal = found?.refusals[0];
    if (refusal === undefined || refusal === before || attempt === ATTEMPTS.max) return found;
    before = refusal;
  }
}

async function inspect(
  config: Config,
  { isGrowing }: { readonly isGrowing: boolean },
): Promise<Inspection | undefined> {
  const dir = dataDirPaths(config);
  let found: Inspection = {
    ...NO_IDS,
    version: "",
    members: [],
    isAuthEnabled: false,
    corrections: [],
    refusals: [],
  };
  try {
    refuseUnfinishedRestore(dir.path);
    const path = join(dir.snap, "db");
    if (!(await walExists(io, dir.wal))) {
      await refuseLostLog(dir);
      return undefined;
    }
    const snapshots = new SnapshotFiles({ directory: dir.snap, io, kept: 0, warn: () => {} });
    // The page file is read first: a running member keeps its log ahead of the page file.
    let state = await readPageFile(path, config);
    const log = await readWal(io, dir.wal, { isGrowing });
    const { index } = log.snapshot;
    if (state.storedIndex < index && (await snapshots.hasDatabase(index))) {
      state = await readPageFile(snapshots.databasePath(index), config);
    }
    const { nodeId: memberId, clusterId } = log.metadata;
    const stored = state.members.roster();
    const { version } = state.members;
    const isAuthEnabled = state.auth.isEnabled;
    found = { ...found, memberId, clusterId, version, members: stored.members, isAuthEnabled };
    const recorded = await readRecord(io, dir);
    if (recorded !== undefined) throw new DamagedError(recorded);
    refuseVersions(state, config);
    if (!isGrowing) refuseGap(state, log, { database: path, log: dir.wal });
    const audit = await auditDirectory(state, { io, walDir: dir.wal, log, snapshots }, config);
    const roster = audit?.correction.roster ?? stored;
    refuseMember({ memberId, clusterId }, roster, config);
    if (!isGrowing) refuseLostMember(roster, log, path, config);
    return audit ? { ...found, members: audit.latest.members, corrections: audit.faults } : found;
  } catch (error) {
    return { ...found, refusals: [systemErrorText(namingDamage(error, dir) as Error)] };
  }
}

/**
 * For a directory without a log: throws DamagedError if its page file has data, as with a wrong
 * `--wal-dir`. Takes no lock and writes nothing.
 */
export async function refuseLostLog({ snap, wal }: DataDir): Promise<void> {
  const path = join(snap, "db");
  if (!statSync(path, { throwIfNoEntry: false })?.size) return;
  const file = await PageFile.open(path, { io });
  try {
    if (await file.isBlank()) return;
    const storedIndex = await readingPages(path, async () => {
      const db = await file.openDb();
      return withPages(file, () => storedIndexOf(db));
    });
    refuseGap({ storedIndex }, undefined, { database: path, log: wal });
  } finally {
    await file.close();
  }
}

/** A state with the members, the users and the position of a page file. */
async function readPageFile(path: string, config: Config): Promise<State> {
  const file = await PageFile.open(path, { io });
  try {
    if (await file.isBlank()) throw new BootError(`the database file ${path} is empty`);
    const logger = new Logger({ level: "fatal" });
    const parts = { config, logger, ids: NO_IDS, time: machine().time, onRevision: () => {} };
    return await readingPages(path, async () => {
      const db = await file.openDb();
      const state = newState(db, parts);
      await withPages(file, () => checkStoredRevision(db));
      await withPages(file, () => state.members.restore());
      await runSlices(file, state.auth.restore());
      await withPages(file, () => state.restore());
      return state;
    });
  } finally {
    await file.close();
  }
}
