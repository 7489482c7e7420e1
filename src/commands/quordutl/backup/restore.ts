import { dirname } from "node:path";
import { boolFlag, EXIT, Exit, uintFlag, type View } from "../../../common/command-line/index.ts";
import { makeDirectories } from "../../../common/files/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { StoreError, writeRecord } from "../../../storage/archive/index.ts";
import { nodeFileIo } from "../../../storage/disk/index.ts";
import { clusterId } from "../../../state/member-ids/index.ts";
import type { Replay } from "../../../server/replay/index.ts";
import {
  boundToState,
  BUMP_DEFAULT,
  foundDatabase,
  type Founding,
  revisionByClock,
  writeLog,
} from "../../../server/restore/index.ts";
import { databasePath, syncPath } from "../database.ts";
import { defineSub, isGiven } from "../define.ts";
import { foundingOf, MEMBER_FLAGS, targetsOf, warnOfAlarms } from "../restore.ts";
import { MARK_MISMATCH } from "../snapshot-revision.ts";
import { fillTargets, type Staged } from "../staging.ts";
import { checkTargets } from "../targets.ts";
import { atMoment, MOMENT_FLAGS, type Moment, type MomentQuery, momentQueryOf } from "./moment.ts";
import { type NewRevision, newRevisionOf } from "./new-revision.ts";
import { SOURCE_FLAGS, type Source, withSource } from "./source.ts";

/** The new revision is rounded up to a multiple of the bump, and later restores need room, too. */
const BUMP_MAX = 10 ** 15;

interface RestoreRequest extends MomentQuery, Staged {
  readonly founding: Founding;
  readonly bump: number;
  /**
   * What keeps a later restore from using the same revisions: the user's choice of them; without
   * that, the clock for a cluster of one member, and a record in the destination for several.
   */
  readonly reliesOn: "user" | "clock" | "record";
  /** From `--new-revision`; 0 without it. */
  readonly fixedRevision: number;
}

interface Restored extends Moment {
  readonly counts: Replay["counts"];
  readonly alarms: readonly api.AlarmMember[];
  readonly newRevision: number;
  readonly warning: NewRevision["warning"];
  readonly clusterId: bigint;
}

export const restore = defineSub({
  use: "restore <destination> --data-dir {output dir} [options]",
  short: "Make a data directory with the state at a time or a revision",
  long: `
A server that starts with this directory begins a new cluster with the keys,
leases and users of that moment. Its revision is far above all that the backup
knows, and all before it is compacted, so that clients notice the restore.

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
      BUMP_DEFAULT,
    ),
    "new-revision": uintFlag("begin at exactly this revision, as the other members do", 0),
    "mark-compacted": boolFlag("let watches of older revisions end; a bump always does"),
  },
  run: async (invocation, flags) => {
    const { args, argv, context: utl } = invocation;
    if (args.length !== 1) badArgs("backup restore needs one destination");
    const bump = flags["bump-revision"];
    if (bump > BUMP_MAX) badArgs(`--bump-revision is at most ${BUMP_MAX}`);
    const fixedRevision = flags["new-revision"];
    if (fixedRevision > 0 && bump === 0) badArgs("--bump-revision=0 allows no --new-revision");
    if (isGiven(argv, "mark-compacted") && flags["mark-compacted"] !== bump > 0) {
      badArgs(MARK_MISMATCH);
    }
    utl.requireFormat("simple", "json");
    const query = { ...momentQueryOf(flags), bump, fixedRevision };
    const founding = await foundingOf(utl, flags);
    const byDefault = founding.members.length === 1 ? "clock" : "record";
    const reliesOn = fixedRevision > 0 || isGiven(argv, "bump-revision") ? "user" : byDefault;
    const targets = targetsOf(flags);
    await checkTargets(targets, { acceptsEmptyWalDir: true });
    const restored = await fillTargets(targets, (staged) => {
      const request = { ...query, ...staged, founding, reliesOn } as const;
      return withSource(invocation, flags, (source) => restoreBackup(source, request));
    });
    utl.show(viewOf(restored, targets.dataDir));
  },
});

/** Publishes the member, records the restore in the destination, and prints the warnings. */
export async function restoreBackup(source: Source, request: RestoreRequest): Promise<Restored> {
  const { utl } = source;
  const restored = await restoreInto(source, request);
  const needsRecord = request.reliesOn === "record";
  if (needsRecord) await recordOrRefuse(source, request, restored);
  await request.publish();
  if (restored.warning !== undefined) utl.err(`Warning: ${restored.warning}\n`);
  if (!needsRecord && request.bump > 0) await recordIfPossible(source, request, restored);
  warnOfAlarms(utl, restored.alarms);
  return restored;
}

function badArgs(message: string): never {
  throw new Exit(EXIT.badArgs, message);
}

/** Stores a record of this restore in the destination, for later restores to read. */
function record(
  { archive }: Source,
  { founding }: RestoreRequest,
  restored: Restored,
): Promise<unknown> {
  const ids = { founding: foundingIdOf(founding, restored), member: founding.self.id };
  return writeRecord(archive, { kind: "restore", revision: restored.newRevision, ...ids });
}

/** If the store refuses the record, throws `Exit` with a revision that needs none. */
async function recordOrRefuse(
  source: Source,
  request: RestoreRequest,
  restored: Restored,
): Promise<void> {
  await record(source, request, restored).catch((error: unknown) => {
    if (!(error instanceof StoreError)) throw error;
    const state = { revision: restored.newRevision, timeMs: restored.knownMs };
    const flag = `--new-revision=${revisionByClock(state, Date.now())}`;
    const why = `the destination takes no record of the bump (${error.message})`;
    const advice = `run the command for every member, with the same ${flag}`;
    throw new Exit(EXIT.error, `nothing is restored yet: ${why}; ${advice}`);
  });
}

/** The destination may be read-only. That gets a warning, unless the clock replaces the record. */
async function recordIfPossible(
  source: Source,
  request: RestoreRequest,
  restored: Restored,
): Promise<void> {
  await record(source, request, restored).catch((error: unknown) => {
    // The directory is complete, so a signal only ends the wait for the store.
    if (!(error instanceof StoreError || source.archive.signal?.aborted)) throw error;
    if (request.reliesOn === "clock") return;
    const what = `the destination has no record of this restore (${(error as Error).message})`;
    const advice = `give a second one a --new-revision far above ${restored.newRevision}`;
    source.utl.err(`Warning: ${what}; ${advice}\n`);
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
  const { revision: newRevision, warning } = revisionOf(source, request, moment);
  const founding = boundToState(request.founding, { ...moment, newRevision });
  // All members must give the new revision the same time.
  const first = { revision: newRevision, timeMs: moment.knownMs };
  await foundDatabase(replay.database, founding, request.bump > 0 ? first : undefined);
  return { ...moment, counts, alarms, newRevision, warning, founding };
}

function revisionOf({ catalog }: Source, request: RestoreRequest, moment: Moment): NewRevision {
  const { bump, fixedRevision, founding } = request;
  const { revision } = moment;
  if (fixedRevision > 0 && fixedRevision <= revision) {
    badArgs(`--new-revision must be above the restored revision, ${revision}`);
  }
  if (bump === 0 || fixedRevision > 0) return { revision: fixedRevision || revision };
  const nowMs = request.reliesOn === "clock" ? Date.now() : undefined;
  const ids = { founding: foundingIdOf(founding, moment), member: founding.self.id };
  const isAlone = founding.members.length === 1;
  return newRevisionOf(catalog, { bump, revision, nowMs, isAlone, ...ids });
}

function foundingIdOf(founding: Founding, { index, revision }: Moment): bigint {
  return clusterId([founding.clusterId, BigInt(index), BigInt(revision)]);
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
