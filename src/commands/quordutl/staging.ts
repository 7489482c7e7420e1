import { constants, existsSync } from "node:fs";
import { type FileHandle, open, readdir, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { makeDirectories, syncFolderOf } from "../../common/files/index.ts";
import { lockFile, RESTORE_FOLDER } from "../../storage/disk/index.ts";
import { syncPath } from "./database.ts";

/** A directory with only these entries counts as empty. A new ext4 volume has `lost+found`. */
export const NO_CONTENT = [RESTORE_FOLDER, "lost+found"];

/** This folder keeps a temporary directory from being empty, so that no server starts beside it. */
const MARK = ".unfinished";

export interface Targets {
  readonly dataDir: string;
  readonly walDir: string;
}

/**
 * Has `fill` make and sync a member's files in temporary directories, and renames them to the
 * targets when they are complete. Throws `LockError`, and the errors of `fill` and of files.
 */
export async function fillTargets<T>(
  targets: Targets,
  fill: (temporary: Targets) => Promise<T>,
): Promise<T> {
  // A server looks for an unfinished restore only inside its data directory.
  const data = new Staging(targets.dataDir, { isInside: true });
  const walWithin = relative(targets.dataDir, targets.walDir);
  const wal = /^\.\.($|\/)/.test(walWithin) ? new Staging(targets.walDir) : undefined;
  const stagings = wal === undefined ? [data] : [wal, data];
  try {
    for (const staging of stagings) await staging.begin();
    const walDir = wal === undefined ? join(data.path, walWithin) : join(wal.path, "wal");
    const result = await fill({ dataDir: data.path, walDir });
    await wal?.publish(walDir);
    await data.publish();
    return result;
  } finally {
    for (const staging of stagings.toReversed()) await staging.end();
  }
}

/**
 * A directory that is filled under another name, so that no server finds half of it, not even after
 * a crash. The next attempt removes what a killed one has left.
 */
export class Staging {
  /** Where the content is made. */
  readonly path: string;
  readonly #target: string;
  /**
   * Whether the temporary directory is inside the target. It must be if the target exists, because
   * that may be a mount point, which a rename cannot replace.
   */
  readonly #isInside: boolean;
  /** The topmost directory that this attempt has made. */
  #made: string | undefined;
  #lock: FileHandle | undefined;
  /** True while the target has an interrupted attempt that this one has not replaced. */
  #isInterrupted = false;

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
   * Creates and locks the temporary directory, and removes what an earlier attempt has left in it.
   * Throws `LockError` if another process works on the same target.
   */
  async begin(): Promise<void> {
    this.#made = makeDirectories(this.path, 0o700);
    // Root often restores into a user's folder, where a link could lead to any other directory.
    const handle = await open(this.path, constants.O_RDONLY | constants.O_NOFOLLOW);
    await lockFile(handle.fd, this.#target).catch(async (error: unknown) => {
      await handle.close();
      throw error;
    });
    this.#lock = handle;
    this.#isInterrupted = this.#isInside && (await readdir(this.path)).length > 0;
    await this.#leaveOnlyMark();
    // The mark must outlast a power cut, and so must a new target.
    for (const path of [join(this.path, MARK), this.path, ...this.#madeParents()]) {
      await syncFolderOf(path);
    }
  }

  /** Moves the content of the folder `part` to the target. The content must be synced already. */
  async publish(part = this.path): Promise<void> {
    await rm(join(this.path, MARK), { recursive: true });
    await syncPath(part);
    if (!this.#isInside) await rename(part, this.#target);
    else {
      // A server takes `member` for the sign of a data directory, so `member` is moved last.
      const names = await readdir(part);
      names.sort((a, b) => Number(a === "member") - Number(b === "member"));
      for (const name of names) await rename(join(part, name), join(this.#target, name));
    }
    this.#isInterrupted = false;
    await syncPath(dirname(this.path));
  }

  /**
   * Removes all that is not published, and the empty directories that `begin` has made. If a server
   * refused the target before a failed attempt, it still does.
   */
  async end(): Promise<void> {
    if (this.#lock === undefined) return;
    // If removing fails, too, the first error is the one to report.
    if (this.#isInterrupted) await this.#leaveOnlyMark().catch(() => {});
    else await rm(this.path, { recursive: true, force: true }).catch(() => {});
    for (const path of this.#madeParents()) await rmdir(path).catch(() => {});
    await this.#lock.close();
  }

  /** The directories that this attempt has made around the temporary one, the innermost first. */
  *#madeParents(): Generator<string> {
    const top = this.#made ?? this.path;
    for (let path = dirname(this.path); path.length >= top.length; path = dirname(path)) yield path;
  }

  async #leaveOnlyMark(): Promise<void> {
    makeDirectories(join(this.path, MARK), 0o700);
    for (const name of await readdir(this.path)) {
      if (name !== MARK) await rm(join(this.path, name), { recursive: true });
    }
  }
}
