/** The directories that a restore makes, and what may be in them before it begins. */
import { existsSync } from "node:fs";
import { readdir, rmdir, unlink } from "node:fs/promises";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { RESTORE_FOLDER, readOnlyFileIo, readWal } from "../../storage/disk/index.ts";

/** A directory with only these entries counts as empty. A new ext4 volume has `lost+found`. */
const NO_CONTENT = new Set([RESTORE_FOLDER, "lost+found"]);
/** The whole log of a restored member. */
const FIRST_SEGMENT = "0000000000000000-0000000000000000.wal";

export interface Targets {
  readonly dataDir: string;
  readonly walDir: string;
}

/** The arguments name nothing that can be restored. Such a restore leaves nothing behind. */
export class Refusal extends Exit {
  constructor(message: string) {
    super(EXIT.error, message);
  }
}

/** Whether `path` is `folder`, or lies below it. */
export function isWithin(folder: string, path: string): boolean {
  // The way to another drive is an absolute path.
  const way = relative(folder, path);
  return !isAbsolute(way) && way.split(sep)[0] !== "..";
}

/**
 * Throws `Refusal` if the directories to make are in use. The data directory may exist if it is
 * empty. As in etcdutl, the log's directory must not exist, unless `acceptsEmptyWalDir` is set.
 * After an unfinished restore, only a member's data counts: that restore has left directories, and
 * a refused start may have added certificates or a log file.
 */
export async function checkTargets(
  targets: Targets,
  { acceptsEmptyWalDir = false } = {},
): Promise<void> {
  const { dataDir, walDir } = targets;
  const isRepeated = existsSync(join(dataDir, RESTORE_FOLDER));
  // A path that cannot be reached counts as missing: making it then fails with the real reason.
  const hasData = isRepeated
    ? existsSync(join(dataDir, "member"))
    : existsSync(dataDir) && !(await isEmpty(dataDir));
  if (hasData) throw new Refusal(`data-dir "${dataDir}" not empty or could not be read`);
  const hasLog = isRepeated
    ? (await hasFile(walDir, ".wal")) && (await leftLogOf(targets)) === undefined
    : existsSync(walDir) && !(acceptsEmptyWalDir && (await isEmpty(walDir)));
  if (hasLog) throw new Refusal(`wal-dir "${walDir}" exists`);
}

async function hasFile(folder: string, extension: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => []);
  return names.some((name) => name.endsWith(extension));
}

async function isEmpty(path: string): Promise<boolean> {
  const names = await readdir(path).catch(() => undefined);
  return names?.every((name) => NO_CONTENT.has(name)) ?? false;
}

/** Removes the log of a restore that ended between its renames. The caller holds the lock. */
export async function removeLeftLog(targets: Targets): Promise<void> {
  const segment = await leftLogOf(targets);
  if (segment === undefined) return;
  await unlink(segment);
  // Inside the data directory, the log's folders would be in the way of the next rename.
  for (let path = dirname(segment); !isWithin(path, targets.dataDir); path = dirname(path)) {
    if (isWithin(targets.dataDir, path)) await rmdir(path);
  }
}

/**
 * A log outside `member` gets its place just before `member` does. Returns its file if a restore
 * ended between the two. Removing it loses nothing: a member that has taken part in an election has
 * a term above 1, and the log has no entry after the restore's own snapshot record.
 */
async function leftLogOf({ dataDir, walDir }: Targets): Promise<string | undefined> {
  const isStaged = await hasFile(join(dataDir, RESTORE_FOLDER, "member", "snap"), ".snap");
  if (!isStaged || existsSync(join(dataDir, "member"))) return undefined;
  const log = await readWal(readOnlyFileIo, walDir).catch(() => undefined);
  const isUnused = log?.hardState?.term === 1 && log.lastIndex === log.snapshot.index;
  return isUnused ? resolve(walDir, FIRST_SEGMENT) : undefined;
}
