/**
 * A restore makes `member` in the folder `.restoring` of the data directory. While that folder has
 * content and `member` is missing, no member starts. The folder therefore outlasts a restore that
 * fails. A finished restore removes it, and so does `withdrawRestore` or a person.
 */
import { constants, existsSync } from "node:fs";
import { lchown, readdir, rename, rm, rmdir, stat } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { makeDirectories, syncFolderOf } from "../../common/files/index.ts";
import { retryWhileInUse } from "../../common/system/index.ts";
import { LockError, lockFile, nodeFileIo, RESTORE_FOLDER } from "../../storage/disk/index.ts";
import { exitOnFileError, syncPath } from "./database.ts";
import { isWithin, Refusal, removeLeftLog, type Targets } from "./targets.ts";

/** This folder keeps a temporary directory from being empty, so that no server starts beside it. */
const MARK = ".unfinished";

/** Temporary directories for a member's files. */
export interface Staged extends Targets {
  /** Renames the files to the targets. They must be complete and synced. */
  publish(): Promise<void>;
}

/**
 * Has `fill` make and publish a member's files. If it fails before that, no member starts in the
 * data directory, unless the failure is a `Refusal` or has the status for bad arguments. Throws
 * `Exit`, and the errors of `fill` that no file has caused.
 */
export async function fillTargets<T>(
  targets: Targets,
  fill: (staged: Staged) => Promise<T>,
): Promise<T> {
  // A server looks for an unfinished restore only inside its data directory.
  const data = new Staging(targets.dataDir, { isInside: true });
  let wal: Staging | undefined;
  let stage = "filling" as "filling" | "refused" | "publishing" | "published";
  try {
    await data.lock();
    await removeLeftLog(targets);
    await data.clear();
    if (!isWithin(targets.dataDir, targets.walDir)) wal = new Staging(targets.walDir);
    await wal?.lock();
    await wal?.clear();
    const walDir = wal
      ? join(wal.path, "wal")
      : join(data.path, relative(targets.dataDir, targets.walDir));
    const publish = async (): Promise<void> => {
      stage = "publishing";
      await wal?.publish(walDir);
      await data.publish();
      stage = "published";
    };
    return await fill({ dataDir: data.path, walDir, publish });
  } catch (error) {
    const isRefused =
      error instanceof Refusal || (error instanceof Exit && error.status === EXIT.badArgs);
    if (isRefused && stage === "filling") stage = "refused";
    return exitOnError(error);
  } finally {
    await wal?.end("remove");
    // Between the renames, the staged files show the next attempt that the log is a restore's.
    if (stage === "publishing") await data.end("keep");
    else if (stage === "published" || (stage === "refused" && !data.wasUnfinished))
      await data.end("remove");
    else await data.end("mark");
  }
}

/** Lets a member start empty after an unfinished restore. Throws `Exit`. */
export async function withdrawRestore(dataDir: string): Promise<void> {
  if (existsSync(join(dataDir, "member")) || !existsSync(join(dataDir, RESTORE_FOLDER))) return;
  const data = new Staging(dataDir, { isInside: true });
  await data.lock().catch(exitOnError);
  await data.end("remove");
}

function exitOnError(error: unknown): never {
  if (error instanceof LockError) throw new Exit(EXIT.error, error.message);
  return exitOnFileError(error);
}

/**
 * A directory that is filled under another name, so that no server finds half of it, not even after
 * a crash. The next attempt removes what a killed one has left.
 */
class Staging {
  /** Where the content is made. */
  readonly path: string;
  /** Whether `lock` has found what an earlier attempt has left. */
  wasUnfinished = false;
  readonly #target: string;
  /**
   * Whether the temporary directory is inside the target. It must be if the target exists, because
   * that may be a mount point, which a rename cannot replace.
   */
  readonly #isInside: boolean;
  /** The topmost directory that this attempt has made. */
  #made: string | undefined;
  #lockedFd: number | undefined;

  constructor(
    target: string,
    { isInside = existsSync(resolve(target)) }: { isInside?: boolean } = {},
  ) {
    this.#target = resolve(target);
    this.#isInside = isInside;
    this.path = this.#isInside
      ? join(this.#target, RESTORE_FOLDER)
      : join(dirname(this.#target), `.${basename(this.#target)}${RESTORE_FOLDER}`);
  }

  /**
   * Creates and locks the temporary directory. Throws `Refusal` if the path cannot be a directory,
   * and `LockError` if another process works on the same target.
   */
  async lock(): Promise<void> {
    try {
      this.#made = makeDirectories(this.path, 0o700);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      throw code === "ENOTDIR" || code === "ENOENT"
        ? new Refusal(systemErrorText(error as Error))
        : error;
    }
    // Root often restores into a user's folder, where a link could lead to any other directory.
    const fd = await nodeFileIo.open(this.path, constants.O_RDONLY | constants.O_NOFOLLOW);
    await lockFile(fd, this.#target).catch(async (error: unknown) => {
      await nodeFileIo.close(fd);
      throw error;
    });
    this.#lockedFd = fd;
    this.wasUnfinished = (await readdir(this.path)).length > 0;
  }

  /** Leaves only the mark in the temporary directory. */
  async clear(): Promise<void> {
    makeDirectories(join(this.path, MARK), 0o700);
    for (const name of await readdir(this.path)) {
      if (name !== MARK) await rm(join(this.path, name), { recursive: true });
    }
    // The mark must outlast a power cut, and so must a new target.
    for (const path of [join(this.path, MARK), this.path, ...this.#madeParents()]) {
      await syncFolderOf(path);
    }
  }

  /** Moves the content of the folder `part` to the target. The content must be synced already. */
  async publish(part = this.path): Promise<void> {
    await rm(join(this.path, MARK), { recursive: true });
    await syncPath(part);
    if (!this.#isInside) await retryWhileInUse(() => rename(part, this.#target));
    else {
      // A server takes `member` for the sign of a data directory, so `member` is moved last.
      const names = await readdir(part);
      names.sort((a, b) => Number(a === "member") - Number(b === "member"));
      for (const name of names)
        await retryWhileInUse(() => rename(join(part, name), join(this.#target, name)));
    }
    await syncPath(dirname(this.path));
  }

  /**
   * Unlocks the temporary directory. It is kept as it is, left with only the mark, or removed
   * together with the empty directories that `lock` has made.
   */
  async end(how: "keep" | "mark" | "remove"): Promise<void> {
    if (this.#lockedFd === undefined) return;
    // If these steps fail, too, the first error is the one to report.
    if (how === "mark") await this.clear().catch(() => {});
    if (how !== "remove") await this.#giveToOwner().catch(() => {});
    else await rm(this.path, { recursive: true, force: true }).catch(() => {});
    // On Windows, a removed directory may stay in its parent until it is closed.
    await nodeFileIo.close(this.#lockedFd);
    if (how === "remove") for (const path of this.#madeParents()) await rmdir(path).catch(() => {});
  }

  /**
   * Gives the new directories to the owner of the one around them. A member that cannot read what
   * root has left would report a lack of permission, and not the restore.
   */
  async #giveToOwner(): Promise<void> {
    if (this.#made === undefined || process.geteuid?.() !== 0) return;
    const { uid, gid } = await stat(dirname(this.#made));
    for (const path of [this.path, ...this.#madeParents()]) await lchown(path, uid, gid);
  }

  /** The directories that this attempt has made around the temporary one, the innermost first. */
  *#madeParents(): Generator<string> {
    const top = this.#made ?? this.path;
    for (let path = dirname(this.path); path.length >= top.length; path = dirname(path)) yield path;
  }
}
