import { join } from "node:path";
import { formatBytes } from "../../../common/base/index.ts";
import {
  boolFlag,
  calledName,
  EXIT,
  Exit,
  offering,
  inputFlag,
  uintFlag,
  type View,
} from "../../../common/command-line/index.ts";
import { nodeFileIo, walExists } from "../../../storage/disk/index.ts";
import { checkExists, exitOnFileError } from "../database.ts";
import { define, defineSub, isGiven } from "../define.ts";
import { foundingOf, MEMBER_FLAGS, restoreSnapshot, targetsOf } from "../restore.ts";
import { bumpOf } from "../snapshot-revision.ts";
import { fillTargets } from "../staging.ts";
import { type SnapshotStatus, snapshotStatus } from "../status.ts";
import { checkTargets } from "../targets.ts";
import type { Utl } from "../utl.ts";

/**
 * The default of `--initial-memory-map-size`. The flag is accepted because scripts use it, but
 * quord maps no files into memory.
 */
const MEMORY_MAP_BYTES = 10 * 1024 ** 3;

const ONE_PROGRAM =
  "Note: restore every member with this program, which is quord's. After a bump, etcd's own " +
  "tools give another cluster id, and the members would refuse each other.\n";

export const restore = defineSub({
  use: "restore <filename> --data-dir {output dir} [options]",
  short: "Make a data directory out of a backup",
  long: `
A server that starts with this directory begins a new cluster with the keys of
the backup. For a cluster of several members, run the command for each of them:
always with the same file and the same --initial-cluster, and with the --name
and the --initial-advertise-peer-urls of that member. With --members-file, the
--name is enough. The first run restores nothing, and names the --new-revision
for all members.

The revision jumps ahead by the clock, and all before it is compacted, so
that clients notice the restore. A member's snap/db gets the later writes from
the log beside it. Under the names etcdutl and etcdctl, both happen only by
their flags.`,
  example: `
quordctl snapshot save backup.db
quordutl snapshot restore backup.db --data-dir=restored.etcd`,
  flags: {
    ...MEMBER_FLAGS,
    "skip-hash-check": boolFlag(
      "take a file without a checksum, such as one from a data directory",
    ),
    "accept-damage": boolFlag("take a file that is damaged; some of its values may be wrong"),
    "replay-wal": offering(
      "directories",
      inputFlag("add the later writes from this log, up to any damage; '' adds none"),
    ),
    "initial-memory-map-size": uintFlag("has no effect", MEMORY_MAP_BYTES),
    "bump-revision": uintFlag(
      "raise the revision by exactly this much; 0 keeps revision and history",
    ),
    "new-revision": uintFlag("for several members: the revision that the first run has named"),
    "mark-compacted": boolFlag("let watches of older revisions end; a bump always does"),
  },
  run: async ({ args, argv, context: utl }, flags) => {
    if (args.length !== 1) badArgs("snapshot restore requires exactly one argument");
    const given = <N extends keyof typeof flags>(name: N): (typeof flags)[N] | undefined =>
      flags[name] || isGiven(argv, name) ? flags[name] : undefined;
    const isCalledEtcd = calledName(utl.env, "").startsWith("etcd");
    const bumpFlags = {
      amount: given("bump-revision"),
      offered: given("new-revision"),
      marksCompacted: given("mark-compacted"),
    };
    const bump = bumpOf(bumpFlags, { isCalledEtcd });
    const { dataDir, walDir } = targetsOf(flags);
    const skipsHashCheck = flags["skip-hash-check"];
    const acceptsDamage = flags["accept-damage"];
    const checks = {
      needsDigest: !skipsHashCheck,
      // Scripts pass --skip-hash-check for every file, so it does not say that one is damaged.
      checksDigest: !acceptsDamage && !(isCalledEtcd && skipsHashCheck),
      acceptsDamage,
    };
    const oldWalDir = isCalledEtcd ? flags["replay-wal"] : given("replay-wal");
    if (oldWalDir && !(await walExists(nodeFileIo, oldWalDir).catch(exitOnFileError))) {
      const advice = "--replay-wal takes the old member/wal, or the old member's --wal-dir";
      throw new Exit(EXIT.error, `${oldWalDir} has no log; ${advice}`);
    }
    const options = { snapshotPath: args[0]!, oldWalDir, dataDir, walDir, ...checks, bump };
    const founding = await foundingOf(utl, flags);
    await checkTargets(options);
    const where = {
      path: args[0],
      "wal-dir": walDir,
      "data-dir": dataDir,
      "snap-dir": join(dataDir, "member", "snap"),
      "initial-memory-map-size": flags["initial-memory-map-size"],
    };
    utl.log("snapshot/v3_snapshot.go:306", "restoring snapshot", where);
    await fillTargets(options, async (staged) => {
      await restoreSnapshot(utl, { ...options, ...staged }, founding);
      await staged.publish();
    });
    utl.log("snapshot/v3_snapshot.go:334", "restored snapshot", where);
    if (isCalledEtcd && bump !== 0 && founding.members.length > 1) utl.err(ONE_PROGRAM);
  },
});

function badArgs(message: string): never {
  throw new Exit(EXIT.badArgs, message);
}

const status = defineSub({
  use: "status <filename>",
  short: "Check a backup, and show what it holds",
  long: `
Prints a checksum, the revision, the number of keys, the size and the version. A
table names the columns.`,
  example: `
quordctl snapshot save backup.db
quordutl snapshot status backup.db --write-out=table`,
  run: async ({ args, context: utl }) => {
    const { hash, revision, totalKey, totalSize, version } = await readStatus(utl, args);
    utl.show(statusView({ hash, revision, totalKey, totalSize, version }));
  },
});

/** `status` with the output of etcdctl 3.5, which scripts read by its columns. */
export const statusOf35 = defineSub({
  use: status.use,
  short: status.short,
  long: `
Prints a checksum, the revision, the number of records of all kinds and the
size, as etcdctl 3.5 does. "quordutl snapshot status" counts the keys.`,
  example: `
quordctl snapshot save backup.db
quordctl snapshot status backup.db --write-out=table`,
  run: async ({ args, context: utl }) => {
    const { hash, revision, records, totalSize } = await readStatus(utl, args);
    utl.show(statusView({ hash, revision, totalKey: records, totalSize }));
  },
});

async function readStatus(utl: Utl, args: readonly string[]): Promise<SnapshotStatus> {
  if (args.length !== 1) badArgs("snapshot status requires exactly one argument");
  await checkExists(args[0]!);
  utl.checkFormat();
  return snapshotStatus(utl, args[0]!);
}

function statusView(
  shown: Omit<SnapshotStatus, "records" | "version"> & { readonly version?: string },
): View {
  const { hash, revision, totalKey, totalSize, version } = shown;
  const row = [hash.toString(16), String(revision), String(totalKey), formatBytes(totalSize)];
  if (version !== undefined) row.push(version);
  return {
    simple: (page) => page.line(row.join(", ")),
    fields: (lines) => {
      lines.add("Hash", hash);
      lines.add("Revision", revision);
      lines.add("Keys", totalKey);
      lines.add("Size", totalSize);
      if (version !== undefined) lines.add("Version", version);
    },
    json: () => shown,
    table: () => ({
      header: ["hash", "revision", "total keys", "total size", "version"].slice(0, row.length),
      rows: [row],
    }),
  };
}

export const snapshot = define({
  use: "snapshot <subcommand>",
  commands: [restore, status],
});
