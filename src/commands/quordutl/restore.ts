import { open, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { endsWithDigest, errnoText, quoteText, SHA256_BYTES } from "../../common/base/index.ts";
import {
  EXIT,
  Exit,
  type FlagValues,
  inputFlag,
  offering,
  stringFlag,
} from "../../common/command-line/index.ts";
import {
  BlockWriter,
  fileSink,
  makeDirectories,
  readFileInPool,
} from "../../common/files/index.ts";
import { api } from "../../wire/proto/index.ts";
import { nodeFileIo, withPages } from "../../storage/disk/index.ts";
import { storedRevisionOf } from "../../storage/mvcc/index.ts";
import { storedIndexOf, storedTermOf } from "../../state/apply/index.ts";
import { decodeList, lineOf, votingLines } from "../../state/member-list/index.ts";
import {
  type BootstrapOptions,
  boundToState,
  foundCluster,
  foundDatabase,
  type Founding,
  writeLog,
} from "../../server/restore/index.ts";
import { changeDatabase, type OpenDatabase, syncPath } from "./database.ts";
import { readSnapshot } from "./digest.ts";
import { applyLaterEntries, logBeside, warnOfLaterEntries } from "./later-entries.ts";
import { type Bump, firstRevisionOf } from "./snapshot-revision.ts";
import { Refusal, type Targets } from "./targets.ts";
import type { Utl } from "./utl.ts";

/** The disk takes the copy in steps of this size, while the rest is still hashed. */
const SYNC_BYTES = 32 * 1024 * 1024;

const LOST_META =
  "Warning: one of the file's two meta pages is damaged, so its last commit may be missing.\n";
const DEFAULT_PEER_URL = "http://localhost:2380";
const DEFAULT_CLUSTER = `default=${DEFAULT_PEER_URL}`;

/** The flags that describe a restored member. */
export const MEMBER_FLAGS = {
  "data-dir": offering("directories", stringFlag("the directory to make; without it, NAME.etcd")),
  "wal-dir": offering("directories", stringFlag("another place for the log")),
  "initial-cluster": stringFlag("all members: name=peerURL, with commas between", DEFAULT_CLUSTER),
  "initial-cluster-token": stringFlag(
    "any text that tells this cluster from others",
    "etcd-cluster",
  ),
  "initial-advertise-peer-urls": stringFlag(
    "where the other members reach this one",
    DEFAULT_PEER_URL,
  ),
  "members-file": inputFlag(
    "a file with all members, in place of --initial-cluster and this one's URL",
    "put all members into one file",
  ),
  name: stringFlag("the name of this member in --initial-cluster or --members-file", "default"),
};

export function targetsOf(flags: FlagValues<typeof MEMBER_FLAGS>): Targets {
  const dataDir = flags["data-dir"] || `${flags.name}.etcd`;
  return { dataDir, walDir: flags["wal-dir"] || join(dataDir, "member", "wal") };
}

/**
 * Works out the members and the id of the new cluster from the flags. Throws `Exit` if the flags
 * are invalid.
 */
export async function foundingOf(
  utl: Utl,
  flags: FlagValues<typeof MEMBER_FLAGS>,
): Promise<Founding> {
  const given = {
    name: flags.name,
    initialCluster: flags["initial-cluster"],
    token: flags["initial-cluster-token"],
    advertisedPeerUrls: flags["initial-advertise-peer-urls"].split(","),
  };
  const path = flags["members-file"];
  return foundCluster(utl, path === "" ? given : await withMembersFile(given, path));
}

/** Takes the members, and this member's URL unless it is given, from the file. Throws `Exit`. */
async function withMembersFile(given: BootstrapOptions, path: string): Promise<BootstrapOptions> {
  if (given.initialCluster !== DEFAULT_CLUSTER) {
    throw new Exit(EXIT.badArgs, "give either --members-file or --initial-cluster");
  }
  const bytes = await readFileInPool(path).catch((error: NodeJS.ErrnoException) =>
    refuse(`the members file ${path} cannot be read: ${errnoText(error)}`),
  );
  const list = decodeList(bytes);
  if (typeof list === "string") refuse(`the members file ${path} is not valid: ${list}`);
  const line = lineOf(list, given.name);
  if (line === undefined) {
    const what = `the members file ${path} has no member ${quoteText(given.name)}`;
    refuse(`${what}; give --name with one of ${list.map(({ name }) => name).join(", ")}`);
  }
  if (line.role === "replica") {
    const what = `${quoteText(line.name)} is a replica in the members file ${path}`;
    refuse(`${what}; restore the voters, and start the replica on an empty directory`);
  }
  const voters = votingLines(list).map(({ name, url }) => `${name}=${url}`);
  const hasUrls = given.advertisedPeerUrls.join() !== DEFAULT_PEER_URL;
  const advertisedPeerUrls = hasUrls ? given.advertisedPeerUrls : [line.url];
  return { ...given, initialCluster: voters.join(), advertisedPeerUrls };
}

/** Names the alarms of the old cluster, which the new one does not have. */
export function warnOfAlarms(utl: Utl, alarms: readonly api.AlarmMember[]): void {
  for (const { memberID, alarm } of alarms) {
    const name = alarm === api.ALARM_TYPE.CORRUPT ? "CORRUPT" : "NOSPACE";
    utl.err(`Warning: member ${memberID.toString(16)} had the alarm ${name}; it is cleared\n`);
  }
}

export interface RestoreOptions extends Targets {
  readonly snapshotPath: string;
  /** Whether the file must end with a digest, and whether a digest that is there must be right. */
  readonly needsDigest: boolean;
  readonly checksDigest: boolean;
  readonly acceptsDamage: boolean;
  /**
   * The log whose later entries are applied to the snapshot. Empty for none, and undefined for the
   * log beside a member's database file, if there is one.
   */
  readonly oldWalDir: string | undefined;
  readonly bump: Bump;
}

function refuse(message: string): never {
  throw new Exit(EXIT.error, message);
}

/**
 * Makes the synced files of a new cluster's member out of a snapshot, in the temporary directories
 * of `fillTargets`. Throws `Exit`, and the errors of files.
 */
export async function restoreSnapshot(
  utl: Utl,
  options: RestoreOptions,
  given: Founding,
): Promise<void> {
  const content = await measure(options);
  const { hasDigest } = content;
  const snapDir = join(options.dataDir, "member", "snap");
  makeDirectories(snapDir, 0o700);
  await copy(utl, options, content, join(snapDir, "db"));
  const oldWalDir = options.oldWalDir ?? (hasDigest ? "" : await logBeside(options.snapshotPath));
  const replayed =
    oldWalDir === ""
      ? undefined
      : await applyLaterEntries(utl, join(snapDir, "db"), { ...options, oldWalDir });
  warnOfAlarms(utl, replayed?.alarms ?? []);
  const rewrite = async ({ file, db }: OpenDatabase): Promise<Founding> => {
    const metas = await file.readMetas();
    if (metas.some((meta) => typeof meta === "string")) utl.err(LOST_META);
    const stored = await withPages(file, () => ({
      index: storedIndexOf(db),
      term: storedTermOf(db),
      revision: storedRevisionOf(db),
    }));
    if (!replayed && !hasDigest) await warnOfLaterEntries(utl, options.snapshotPath, stored);
    const first = await withPages(file, () => firstRevisionOf(db, options.bump, given, Date.now()));
    // Only what etcdutl makes of the same file without flags may share a cluster id with that.
    const isAsEtcd = first === undefined && !replayed?.isChanged;
    const newRevision = first?.revision ?? stored.revision;
    const bound = isAsEtcd ? given : boundToState(given, { ...stored, newRevision });
    await foundDatabase({ file, db }, bound, first, utl);
    return bound;
  };
  const founding = await changeDatabase(utl, join(snapDir, "db"), rewrite, options);
  makeDirectories(dirname(options.walDir), 0o700);
  await writeLog({ directory: options.walDir, io: nodeFileIo }, snapDir, founding);
  for (const path of [snapDir, dirname(snapDir)]) await syncPath(path);
}

interface Content {
  /** The size of the file without the digest at its end. */
  readonly bytes: number;
  /** A file from a data directory has no digest. */
  readonly hasDigest: boolean;
}

async function measure({ snapshotPath: path, needsDigest }: RestoreOptions): Promise<Content> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    const message = `open ${path}: ${errnoText(error)}`;
    if (error.code === "ENOENT" || error.code === "ENOTDIR") throw new Refusal(message);
    return refuse(message);
  });
  if (found.isDirectory()) throw new Refusal(`read ${path}: is a directory`);
  const { size } = found;
  if (size < SHA256_BYTES) refuse(`seek ${path}: invalid argument`);
  const hasDigest = endsWithDigest(size);
  if (!hasDigest && needsDigest) refuse("snapshot missing hash but --skip-hash-check=false");
  // Nothing is left before the digest, and an empty file would be opened as a new database.
  if (size === SHA256_BYTES) refuse("invalid database");
  return { bytes: hasDigest ? size - SHA256_BYTES : size, hasDigest };
}

async function copy(
  utl: Utl,
  { snapshotPath, needsDigest, checksDigest }: RestoreOptions,
  { bytes, hasDigest }: Content,
  target: string,
): Promise<void> {
  const progress = utl.progress("restoring", bytes);
  await using file = await open(target, "wx", 0o600);
  try {
    const writer = new BlockWriter(fileSink(file, target), { syncBytes: SYNC_BYTES });
    const isChecked = hasDigest && checksDigest;
    // Without --skip-hash-check, the error is etcdutl's.
    const advice = needsDigest ? "" : "; only --accept-damage takes a file that has changed";
    await readSnapshot(snapshotPath, { bytes, isChecked, advice }, async (block) => {
      await writer.write(block);
      progress.update(writer.sizeBytes);
    });
    await writer.flush();
    await file.sync();
  } finally {
    progress.clear();
  }
}
