import { dirname } from "node:path";
import { boolFlag, EXIT, Exit, uintFlag, type View } from "../../../common/command-line/index.ts";
import { makeDirectories } from "../../../common/files/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import {
  type Archive,
  readRestoreRecords,
  type RestoreRecord,
  StoreError,
  writeRecord,
} from "../../../storage/archive/index.ts";
import { nodeFileIo } from "../../../storage/disk/index.ts";
import { clusterId } from "../../../state/member-ids/index.ts";
import type { Replay } from "../../../server/replay/index.ts";
import {
  boundToState,
  checkClock,
  foundDatabase,
  type Founding,
  writeLog,
} from "../../../server/restore/index.ts";
import { databasePath, syncPath } from "../database.ts";
import { defineSub, isGiven } from "../define.ts";
import { foundingOf, MEMBER_FLAGS, targetsOf, warnOfAlarms } from "../restore.ts";
import { MARK_MISMATCH } from "../snapshot-revision.ts";
import { fillTargets, type Staged } from "../staging.ts";
import { checkTargets } from "../targets.ts";
import { atMoment, MOMENT_FLAGS, type Moment, type MomentQuery, momentQueryOf } from "./moment.ts";
import { type NewRevision, newRevisionOf, sharedRevision } from "./new-revision.ts";
import { SOURCE_FLAGS, type Source, withSource } from "./source.ts";

/** The new revision is rounded up to a multiple of the bump, and later restores need room, too. */
const BUMP_MAX = 10 ** 15;
/** How long a member waits for the records of members that are restored at the same moment. */
const RECORD_WAIT_MS = 2000;

interface RestoreRequest extends MomentQuery, Staged {
  readonly founding: Founding;
  /** From `--bump-revision`; undefined without it. */
  readonly bump: number | undefined;
  /** From `--new-revision`; 0 without it. */
  readonly fixedRevision: number;
}

interface Restored extends Moment {
  readonly counts: Replay["counts"];
  readonly alarms: readonly api.AlarmMember[];
  readonly newRevision: number;
  readonly warning?: NewRevision["warning"];
  /** Whether the destination has this member's record of `newRevision` already. */
  readonly isRecorded?: boolean;
  readonly clusterId: bigint;
}

type Choice = NewRevision & Pick<Restored, "isRecorded">;

export const restore = defineSub({
  use: "restore <destination> --data-dir {output dir} [options]",
  short: "Make a data directory with the state at a time or a revision",
  long: `
A server that starts with this directory begins a new cluster with the keys,
leases and users of that moment. Its revision jumps ahead by the clock, and all
before it is compacted, so that clients notice the restore.

For a cluster of several members, run the command for each of them, with the
same --at, and the same --members-file or --initial-cluster. Members that got
different states get different cluster ids, and refuse each other. So do members
with different revisions: who restores one member a second time must restore the
others again, too.`,
  example: `
quordutl backup restore backups --data-dir latest
quordutl backup restore backups --at '2026-03-01 10:05' --data-dir new`,
  flags: {
    ...SOURCE_FLAGS,
    ...MOMENT_FLAGS,
    ...MEMBER_FLAGS,
    "bump-revision": uintFlag(
      "begin at least this far above the highest known revision; 0 keeps revision and history",
    ),
    "new-revision": uintFlag("begin at exactly this revision, as the other members do", 0),
    "mark-compacted": boolFlag("let watches of older revisions end; a bump always does"),
  },
  run: async (invocation, flags) => {
    const { args, argv, context: utl } = invocation;
    if (args.length !== 1) badArgs("backup restore needs one destination");
    const amount = flags["bump-revision"];
    if (amount > BUMP_MAX) badArgs(`--bump-revision is at most ${BUMP_MAX}`);
    const bump = amount > 0 || isGiven(argv, "bump-revision") ? amount : undefined;
    const fixedRevision = flags["new-revision"];
    if (fixedRevision > 0 && bump === 0) badArgs("--bump-revision=0 allows no --new-revision");
    if (isGiven(argv, "mark-compacted") && flags["mark-compacted"] === (bump === 0)) {
      badArgs(MARK_MISMATCH);
    }
    utl.requireFormat("simple", "json");
    const query = { ...momentQueryOf(flags), bump, fixedRevision };
    const founding = await foundingOf(utl, flags);
    const targets = targetsOf(flags);
    await checkTargets(targets, { acceptsEmptyWalDir: true });
    const restored = await fillTargets(targets, (staged) => {
      const request = { ...query, ...staged, founding };
      return withSource(invocation, flags, (source) => restoreBackup(source, request));
    });
    utl.show(viewOf(restored, targets.dataDir));
  },
});

/** Publishes the member, records the restore in the destination, and prints the warnings. */
export async function restoreBackup(source: Source, request: RestoreRequest): Promise<Restored> {
  const { utl } = source;
  const restored = await restoreInto(source, request);
  await request.publish();
  if (restored.warning !== undefined) utl.err(`Warning: ${restored.warning}\n`);
  if (request.bump !== 0 && !restored.isRecorded) await recordIfPossible(source, request, restored);
  warnOfAlarms(utl, restored.alarms);
  return restored;
}

function badArgs(message: string): never {
  throw new Exit(EXIT.badArgs, message);
}

/** The destination may be read-only. That gets a warning, unless the clock replaces the record. */
async function recordIfPossible(
  { archive, utl }: Source,
  request: RestoreRequest,
  restored: Restored,
): Promise<void> {
  const ids = idsOf(request.founding, restored);
  const revision = restored.newRevision;
  await writeRecord(archive, { kind: "restore", revision, ...ids }).catch((error: unknown) => {
    // The directory is complete, so a signal only ends the wait for the store.
    if (!(error instanceof StoreError || archive.signal?.aborted)) throw error;
    if (request.bump === undefined && request.fixedRevision === 0) return;
    const what = `the destination has no record of this restore (${(error as Error).message})`;
    utl.err(`Warning: ${what}; give a second one a --new-revision far above ${revision}\n`);
  });
}

async function restoreInto(source: Source, request: RestoreRequest): Promise<Restored> {
  const path = databasePath(request.dataDir);
  const snapDir = dirname(path);
  makeDirectories(snapDir, 0o700);
  const { founding, ...restored } = await atMoment(source, { ...request, path }, (replay, moment) =>
    beginCluster(source, request, replay, moment),
  );
  makeDirectories(dirname(request.walDir), 0o700);
  await writeLog({ directory: request.walDir, io: nodeFileIo }, snapDir, founding);
  for (const made of [path, snapDir, dirname(snapDir)]) await syncPath(made);
  source.archive.signal?.throwIfAborted();
  return { ...restored, clusterId: founding.clusterId };
}

/** Turns the file of a replay into the database of the new cluster, but does not sync it. */
async function beginCluster(
  source: Source,
  request: RestoreRequest,
  replay: Replay,
  moment: Moment,
): Promise<Omit<Restored, "clusterId"> & { readonly founding: Founding }> {
  const { counts } = replay;
  const alarms = await replay.finish();
  const { revision: newRevision, ...notes } = await revisionOf(source, request, moment);
  const founding = boundToState(request.founding, { ...moment, newRevision });
  // All members must give the new revision the same time.
  const first = { revision: newRevision, timeMs: moment.knownMs };
  await foundDatabase(replay.database, founding, request.bump === 0 ? undefined : first);
  return { ...moment, counts, alarms, newRevision, ...notes, founding };
}

async function revisionOf(
  source: Source,
  request: RestoreRequest,
  moment: Moment,
): Promise<Choice> {
  const { bump, fixedRevision, founding } = request;
  const { revision } = moment;
  if (fixedRevision > 0 && fixedRevision <= revision) {
    badArgs(`--new-revision must be above the restored revision, ${revision}`);
  }
  if (bump === 0 || fixedRevision > 0) return { revision: fixedRevision || revision };
  if (bump === undefined) checkClock({ nowMs: Date.now(), lastWriteMs: moment.knownMs });
  const isAlone = founding.members.length === 1;
  if (bump === undefined && !isAlone) return agreeOnRevision(source, founding, moment);
  const by = bump === undefined ? { nowMs: Date.now() } : { bump };
  return newRevisionOf(source.catalog, { by, revision, isAlone, ...idsOf(founding, moment) });
}

/**
 * The first member records the clock's revision, and the others take it. Members that run at the
 * same moment may each be the first, because a store has no atomic update. So each waits after its
 * record, and takes the highest. If listing and recording take longer than the wait, members can
 * get different revisions, and then refuse each other.
 */
async function agreeOnRevision(
  { archive, catalog }: Source,
  founding: Founding,
  moment: Moment,
): Promise<Choice> {
  const ids = idsOf(founding, moment);
  // The catalog is from before the replay, which may have taken minutes.
  const records = await readRestoreRecords(archive);
  const query = { by: { nowMs: Date.now() }, revision: moment.revision, isAlone: false, ...ids };
  const own = newRevisionOf({ ...catalog, records }, query);
  // The others record at their end, so that one of them can fail, and be restored again alone.
  const isFirst = own.revision > sharedRevision(records, ids.founding);
  if (isFirst) await recordOrRefuse(archive, { kind: "restore", revision: own.revision, ...ids });
  await sleep(RECORD_WAIT_MS, archive.signal);
  const revision = sharedRevision(await readRestoreRecords(archive), ids.founding);
  return revision > own.revision ? { ...own, revision } : { ...own, isRecorded: isFirst };
}

/** If the store refuses the record, throws `Exit` with the revision for `--new-revision`. */
async function recordOrRefuse(archive: Archive, record: RestoreRecord): Promise<void> {
  await writeRecord(archive, record).catch((error: unknown) => {
    if (!(error instanceof StoreError)) throw error;
    const why = `the destination takes no record of the bump (${error.message})`;
    const flag = `--new-revision=${record.revision}`;
    const advice = `run the command for every member, with the same ${flag}`;
    throw new Exit(EXIT.error, `nothing is restored yet: ${why}; ${advice}`);
  });
}

/** What a record says about the new cluster, and about the member. */
function idsOf(
  founding: Founding,
  { index, revision }: Moment,
): Readonly<Record<"founding" | "member", bigint>> {
  const id = clusterId([founding.clusterId, BigInt(index), BigInt(revision)]);
  return { founding: id, member: founding.self.id };
}

function viewOf(restored: Restored, dataDir: string): View {
  const { timeline, index, revision, timeMs, newRevision, counts } = restored;
  const id = restored.clusterId.toString(16);
  const time = timeMs === undefined ? undefined : new Date(timeMs).toISOString();
  return {
    simple: (page) => {
      page.line(`Restored ${restored.text}, into ${dataDir}`);
      page.line(
        `Timeline ${timeline}; keys: ${counts.keys}, leases: ${counts.leases}, users: ${counts.users}`,
      );
      const history = newRevision === revision ? "" : "; all before it is compacted";
      page.line(`The cluster ${id} begins at revision ${newRevision}${history}`);
    },
    json: () => ({
      revision,
      time,
      timeline,
      index,
      ...counts,
      clusterId: id,
      newRevision,
      dataDir,
    }),
  };
}
