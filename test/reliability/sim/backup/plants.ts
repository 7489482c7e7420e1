/** Safeguards of backups, taken out of the sources as they are loaded. See `../planted/`. */
import { type Plant, plant } from "../planted/plant.ts";
import type { Fault } from "./faults.ts";

export interface BackupPlant extends Plant {
  /** The faults that expose the bug, or a test file if the simulation does not cover it. */
  readonly foundBy: readonly Fault[] | string;
}

const STEPS = "apps/backup/steps";
const PLANS = "storage/archive/plans";
const STORES = "storage/object-store";
const COMMANDS = "commands/quordutl/backup";

const under = (foundBy: BackupPlant["foundBy"], ...plants: Plant[]): BackupPlant[] =>
  plants.map(({ name, what, edits }) => ({ name, what, edits, foundBy }));

export const BACKUP_PLANTS: readonly BackupPlant[] = [
  ...under(
    ["empty", "replace", "stop"],
    plant(
      "backup-probe-believed",
      "a probe that finds nothing is taken for a good one",
      `${STEPS}/checker.ts`,
      "if (isThere) status.verdict =",
      "if (true) status.verdict =",
    ),
    plant(
      "backup-probes-last-upload",
      "a probe asks for the last upload, which has gone into the replacement",
      `${STEPS}/checker.ts`,
      "object: this.#probeTarget ?? base",
      "object: asking.last",
    ),
  ),
  ...under(
    ["lose", "confirm"],
    plant(
      "backup-never-lists",
      "only a probe or a snapshot leads to a list",
      `${STEPS}/checker.ts`,
      "settings.isOnce && ms > 0 ? Infinity",
      "ms > 0 ? Infinity",
    ),
    plant(
      "backup-loss-not-mended",
      "a loss is reported, but no snapshot follows",
      `${STEPS}/checker.ts`,
      "return this.base === this.#unusable ||",
      "return this.base === undefined ||",
    ),
  ),
  ...under(
    ["empty", "full"],
    plant(
      "backup-green-with-loss",
      "health stays green until the snapshot that fixes a loss is stored",
      `${STEPS}/status.ts`,
      'if (verdict.kind === "lost") return',
      'if (verdict.kind === "lost") return undefined; if (false) return',
    ),
  ),
  ...under(
    ["empty", "kill"],
    plant(
      "backup-green-at-start",
      "health is green before anything that can be restored was seen",
      `${STEPS}/status.ts`,
      'if (verdict.kind === "none") return',
      'if (verdict.kind === "none") return undefined; if (false) return',
    ),
  ),
  ...under(
    ["empty", "hang"],
    plant(
      "backup-green-while-hung",
      "a check that never ends keeps health green",
      `${STEPS}/status.ts`,
      "probe: 45_000",
      "probe: Infinity",
    ),
  ),
  ...under(
    ["cut"],
    plant(
      "backup-size-ignored",
      "an object counts if its name is listed",
      "apps/backup/destination.ts",
      "stored.bytes >= object.bytes",
      "true",
    ),
  ),
  ...under(
    ["restore", "lost-disk"],
    plant(
      "backup-log-not-compared",
      "a timeline goes on with the log of a restored cluster",
      `${STEPS}/follower.ts`,
      'if (text !== undefined) return { kind: "log-lost", text };',
      "",
    ),
  ),
  ...under(
    ["key"],
    plant(
      "backup-key-without-snapshot",
      "a new key gets no snapshot",
      `${STEPS}/checker.ts`,
      " || this.#keyIds.size > 1 || !this.#keyIds.has(keyId)",
      "",
    ),
  ),
  ...under(
    ["by-hand"],
    plant(
      "backup-retention-forgotten",
      "a run by hand shortens the retention of the service",
      `${PLANS}/retention-record.ts`,
      "if (options.mayShorten && old.serial",
      "if (old.serial",
    ),
  ),
  ...under(["clock", "kill"], {
    name: "backup-one-clock-deletes",
    what: "retention believes the times in the names and the writer's clock",
    edits: [
      {
        file: `${PLANS}/retention.ts`,
        find: "return endMs - keepMs - pauseMs;",
        replace: "return endMs - keepMs;",
      },
      { file: `${PLANS}/retention.ts`, find: "storedEndMs - policy.keepMs", replace: "Infinity" },
      {
        file: "storage/archive/pruning.ts",
        find: "this.#measuredMs(now, keepMs)",
        replace: "now.wallMs",
      },
    ],
  }),
  ...under(
    ["rot"],
    plant(
      "backup-no-fallback",
      "a restore gives up at a damaged snapshot, although an older one and the log are there",
      "storage/archive/fallback.ts",
      "const ATTEMPTS_MAX = 32;",
      "const ATTEMPTS_MAX = 0;",
    ),
  ),
  ...under(
    ["clock"],
    plant(
      "backup-time-guessed",
      "a time over which a clock went back is restored without a question",
      `${PLANS}/restore-plan.ts`,
      "if (plans.length > 1 || mayBeEarlier)",
      "if (mayBeEarlier)",
    ),
  ),
  ...under(
    ["lost-disk", "program"],
    plant(
      "backup-empty-is-latest",
      "a cluster that began empty passes for the latest state",
      `${PLANS}/succession.ts`,
      "if (first === undefined || earlier.lastRevision <= 1) return false;",
      "return false;",
    ),
  ),
  ...under(
    ["lose"],
    plant(
      "backup-loss-is-a-gap",
      "`verify` takes a lost segment for entries that were never shipped",
      `${PLANS}/losses.ts`,
      "return { text, isLoss: isKept };",
      "return { text, isLoss: false };",
    ),
  ),
  ...under(
    ["forget"],
    plant(
      "backup-expired-is-a-loss",
      "`verify` takes what an interrupted retention has left for a loss",
      `${PLANS}/losses.ts`,
      "orphans.some(isPromised) ||",
      "true ||",
    ),
  ),
  ...under(
    ["drill"],
    plant(
      "backup-restore-repeats-revisions",
      "a second restore ignores the record of the first",
      `${COMMANDS}/new-revision.ts`,
      "Math.max(known, recorded)",
      "known",
    ),
    plant(
      "backup-members-disagree",
      "each member of a restored cluster begins above the one before",
      `${COMMANDS}/new-revision.ts`,
      "if (own.length > 0 && !isAgain)",
      "if (false)",
    ),
    plant(
      "backup-restore-again-unnoticed",
      "members that are restored again get their old revision",
      `${COMMANDS}/new-revision.ts`,
      "own.length > 0 && !isAgain",
      "own.length > 0",
    ),
    plant(
      "backup-restore-record-expires",
      "retention deletes the record of the last restore",
      "storage/archive/pruning.ts",
      "slice(RESTORE_RECORDS_MAX)",
      "slice(0)",
    ),
  ),
  ...under(
    ["kill"],
    plant(
      "backup-nothing-expires",
      "retention deletes nothing",
      `${PLANS}/retention.ts`,
      "if (base === undefined) return objects;",
      "return objects;",
    ),
  ),
  ...under(
    ["drop"],
    plant(
      "backup-upload-believed",
      "an upload to S3 counts without a proof",
      `${STORES}/s3-upload.ts`,
      "part !== undefined && !part.isProved",
      "false",
    ),
  ),
  ...under(
    ["page"],
    plant(
      "backup-page-is-an-answer",
      "a proxy's page passes for an answer of S3",
      `${STORES}/s3-client.ts`,
      "function isFromS3(xml: string): boolean {",
      "function isFromS3(xml: string): boolean { return true;",
    ),
  ),
  ...under(
    `src/${STORES}/folder.test.ts`,
    plant(
      "backup-file-believed",
      "a file counts although the file system has cut it",
      `${STORES}/folder.ts`,
      "(await this.sizeOf(name, signal)) !== bytes",
      "false",
    ),
    plant(
      "backup-mount-made-anew",
      "a folder whose share has vanished is made anew",
      `${STORES}/mount.ts`,
      "seen === undefined || (await isRemovedAlone(seen))",
      "true",
    ),
  ),
  ...under(
    ["by-hand"],
    plant(
      "backup-retention-not-recorded",
      "the destination gets no record of its retention",
      "storage/archive/pruning.ts",
      "await writeRecord(archive, record);",
      "",
    ),
  ),
  ...under(
    ["key"],
    plant(
      "backup-needs-every-key",
      "a restore needs the keys of objects that it does not read",
      "storage/archive/fallback.ts",
      "of [plan.snapshot, ...plan.segments]) keyFor",
      "of plan.timeline.snapshots) keyFor",
    ),
  ),
  ...under(
    ["rot"],
    plant(
      "backup-verify-ignores-damage",
      "`verify` passes although a snapshot cannot be read",
      `${COMMANDS}/verify.ts`,
      'result: "failed", text: reasonOf(error)',
      'result: "gap", text: reasonOf(error)',
    ),
  ),
  ...under(
    ["cut"],
    plant(
      "backup-empty-snapshot-replaces",
      "retention relies on a snapshot of 0 bytes",
      `${PLANS}/retention.ts`,
      "boolean => bytes > 0",
      "boolean => true",
    ),
  ),
  ...under(
    ["stop"],
    plant(
      "backup-verify-trips-on-retention",
      "`verify` fails for an object that retention deletes meanwhile",
      `${COMMANDS}/verify.ts`,
      "if (object && !isListed(",
      "if (false && !isListed(",
    ),
  ),
  ...under(
    ["drill"],
    plant(
      "backup-copy-repeats-revisions",
      "a second restore from a copy without the record repeats revisions",
      "wire/proto/revision-bump.ts",
      "REVISIONS_PER_MS_MAX = 200",
      "REVISIONS_PER_MS_MAX = 0",
    ),
  ),
  ...under(
    ["stranger"],
    plant(
      "backup-stranger-is-latest",
      "a restore takes the newer of two unrelated servers",
      `${PLANS}/restore-plan.ts`,
      "if (rivals.length === 0) return;",
      "return;",
    ),
    plant(
      "backup-stranger-deletes",
      "retention deletes the timelines of an unrelated server",
      `${PLANS}/owners.ts`,
      "!foreign.has(timeline)",
      "true",
    ),
    plant(
      "backup-changes-not-compared",
      "two servers of etcd pass for one",
      `${PLANS}/identity.ts`,
      "different > 0 || wasFoundedApart",
      "wasFoundedApart",
    ),
  ),
  ...under(
    ["restore"],
    plant(
      "backup-restored-is-a-stranger",
      "a restored cluster passes for an unrelated one",
      `${PLANS}/identity.ts`,
      "looksRestored(newcomer)",
      "false",
    ),
  ),
  ...under(
    ["archive", "stop"],
    plant(
      "backup-list-reads-nothing",
      "an archived object counts because it is listed",
      "apps/backup/destination.ts",
      "if (unreadable !== undefined) losses.push(unreadable);",
      "",
    ),
    plant(
      "backup-start-reads-nothing",
      "a new process builds on an archived snapshot",
      "apps/backup/destination.ts",
      "if (unreadable !== undefined) return lost(unreadable);",
      "",
    ),
    plant(
      "backup-storage-class-ignored",
      "an archived segment is found only when its turn comes",
      "apps/backup/read-check.ts",
      "[snapshots, suspects, segments]",
      "[snapshots, segments]",
    ),
  ),
  ...under(
    "test/reliability/backup/users.test.ts",
    plant(
      "backup-root-keeps-files",
      "the service cannot read what root has written",
      `${STORES}/file-owners.ts`,
      "if (made.uid !== 0) return;",
      "return;",
    ),
    plant(
      "backup-stopped-by-folder",
      "a folder of another user ends the service",
      `${STORES}/folder.ts`,
      "search.onRefusal === undefined",
      "true",
    ),
  ),
  ...under(
    `src/${COMMANDS}/backup.test.ts`,
    plant(
      "backup-lost-found-is-content",
      "`lost+found` keeps a restore out of a new volume",
      "commands/quordutl/targets.ts",
      '[RESTORE_FOLDER, "lost+found"]',
      "[RESTORE_FOLDER]",
    ),
  ),
  ...under(
    "test/reliability/restore/times.test.ts",
    plant(
      "backup-restored-without-time",
      "a restored cluster knows no time before its first write",
      "server/restore/new-database.ts",
      "if (revision > latest) await withPages(",
      "if (false) await withPages(",
    ),
  ),
];
