/**
 * The file that a template writes, and its two commands. Beside the file NAME there may be:
 *
 *   .NAME.quord-new-RANDOM   the next file, while it is written and checked
 *   .NAME.quord-reload       empty; it exists from before a rename until `reload` has succeeded
 *
 * Neither name matches `*.conf` or the like, so a program that reads the folder skips them.
 */
import { randomBytes } from "node:crypto";
import type { Stats } from "node:fs";
import { open, readdir, readFile, readlink, realpath, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { equalBytes, systemErrorText } from "../../common/base/index.ts";
import { makeDirectoriesInPool } from "../../common/files/index.ts";
import { runCommand } from "../shared/index.ts";
import { FILE_MARK, type LoadedTemplate, type TemplateOptions } from "./options.ts";
import type { Owner } from "./owner.ts";

const TIMEOUT_MS = 30_000;
/** The disk hangs if the calls on files between two commands take longer. */
const HUNG_MS = 5000;
const NEW_FILE_MODE = 0o644;
const NEW_FOLDER_MODE = 0o755;

export interface FileState extends Owner {
  readonly bytes: Uint8Array;
  readonly mode: number;
}

export interface Change {
  /** The file itself, not a link to it. */
  readonly path: string;
  /** Undefined if there is no file yet. */
  readonly before: FileState | undefined;
  readonly after: FileState;
}

/**
 * The work that is under way on each target. A reload of the agent leaves behind work that hangs,
 * whose rename must not come after that of its successor.
 */
const underWay = new Map<string, Promise<unknown>>();

/** Methods reject with an error for the user. One call runs at a time. */
export class Target {
  readonly #options: TemplateOptions;
  readonly #owner: Owner;
  readonly #signal: AbortSignal | undefined;
  /** Two processes must not share a new file. One name for all attempts keeps errors equal. */
  readonly #id = randomBytes(6).toString("hex");
  /** Since when this waits for the disk, by `performance.now()`; Infinity while it does not. */
  #waitingSince = Infinity;

  /** The signal kills a command that runs. */
  constructor({ options, owner }: LoadedTemplate, signal?: AbortSignal) {
    this.#options = options;
    this.#owner = owner;
    this.#signal = signal;
  }

  get isHung(): boolean {
    return performance.now() - this.#waitingSince > HUNG_MS;
  }

  /** Compares with the file on the disk. Undefined if it has these bytes, its mode and its owner. */
  changeTo(bytes: Uint8Array): Promise<Change | undefined> {
    return this.#inTurn(() => this.#changeTo(bytes));
  }

  /** Readers see the old file or the new one, also after a crash of the machine. */
  replace(change: Change): Promise<void> {
    return this.#inTurn(() => this.#replace(change));
  }

  /** Runs `reload` if this process or an earlier one owes it. Resolves with whether it ran. */
  reload(): Promise<boolean> {
    return this.#inTurn(() => this.#reload());
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const { target } = this.#options;
    this.#waitingSince = performance.now();
    while (underWay.has(target)) await underWay.get(target)!.catch(() => {});
    try {
      this.#signal?.throwIfAborted();
      const done = work().finally(() => underWay.delete(target));
      underWay.set(target, done);
      return await done;
    } finally {
      this.#waitingSince = Infinity;
    }
  }

  async #changeTo(bytes: Uint8Array): Promise<Change | undefined> {
    const path = await followLinks(this.#options.target);
    const before = await stateOf(path);
    const mode = this.#options.mode ?? before?.mode ?? NEW_FILE_MODE;
    const { uid = before?.uid, gid = before?.gid } = this.#owner;
    const after = { bytes, mode, uid, gid };
    return before !== undefined && isSame(before, after) ? undefined : { path, before, after };
  }

  async #replace({ path, after }: Change): Promise<void> {
    const { check, reload } = this.#options;
    await makeDirectoriesInPool(dirname(path), NEW_FOLDER_MODE);
    await removeLeftovers(path);
    const next = beside(path, `new-${this.#id}`);
    try {
      await create(next, after);
      if (check !== undefined) {
        const command = check.map((argument) => argument.replaceAll(FILE_MARK, () => next));
        await this.#run("check", command);
      }
      if (reload !== undefined) await markForReload(path);
      await rename(next, path);
    } catch (error) {
      await rm(next, { force: true });
      throw error;
    }
    await syncFolderOf(path);
  }

  async #reload(): Promise<boolean> {
    const { target, reload } = this.#options;
    if (reload === undefined) return false;
    const mark = beside(await followLinks(target), "reload");
    if ((await stat(mark).catch(ifMissing)) === undefined) return false;
    await this.#run("reload", reload);
    await rm(mark, { force: true });
    return true;
  }

  async #run(name: string, command: readonly string[]): Promise<void> {
    const { timeoutMs = TIMEOUT_MS, cwd } = this.#options;
    this.#waitingSince = Infinity;
    const { failure, output } = await runCommand(command, { timeoutMs, cwd, signal: this.#signal });
    this.#waitingSince = performance.now();
    if (failure !== undefined) throw new Error(`${name}: ${failure}${output && `: ${output}`}`);
  }
}

/** The cause of a failure, in words for the user. */
export function causeOf(error: unknown): string {
  return systemErrorText(error as Error);
}

function beside(path: string, ending: string): string {
  return join(dirname(path), `.${basename(path)}.quord-${ending}`);
}

/** As `realpath`, but the file, and the file that a link names, need not exist. */
async function followLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing);
  if (real !== undefined) return real;
  const link = await readlink(path).catch(ifMissing);
  if (link === undefined) return resolve(path);
  // `resolve` would shorten `..` without a look at the disk, and could go round in a circle.
  return followLinks(link.startsWith("/") ? link : `${await realpath(dirname(path))}/${link}`);
}

async function stateOf(path: string): Promise<FileState | undefined> {
  const stats: Stats | undefined = await stat(path).catch(ifMissing);
  if (stats === undefined) return undefined;
  if (!stats.isFile()) throw new Error(`${path} is not a regular file`);
  return { bytes: await readFile(path), mode: stats.mode & 0o7777, uid: stats.uid, gid: stats.gid };
}

function isSame(a: FileState, b: FileState): boolean {
  return a.mode === b.mode && a.uid === b.uid && a.gid === b.gid && equalBytes(a.bytes, b.bytes);
}

/** Nobody else can open the file before it has its owner and its mode. */
async function create(path: string, { bytes, mode, uid = -1, gid = -1 }: FileState): Promise<void> {
  const file = await open(path, "wx", 0o600);
  try {
    await file.writeFile(bytes);
    await file.chown(uid, gid);
    await file.chmod(mode);
    await file.sync();
  } catch (error) {
    // Calls on an open file do not name it in their errors.
    throw Object.assign(error as Error, { path });
  } finally {
    await file.close();
  }
}

/** The mark reaches the disk before the rename, so no crash separates a file from its reload. */
async function markForReload(path: string): Promise<void> {
  try {
    await (await open(beside(path, "reload"), "wx", NEW_FILE_MODE)).close();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
  await syncFolderOf(path);
}

async function syncFolderOf(path: string): Promise<void> {
  const folder = await open(dirname(path));
  await folder.sync().finally(() => folder.close());
}

/** A process that was killed during a check has left its new file. */
async function removeLeftovers(path: string): Promise<void> {
  const start = basename(beside(path, "new-"));
  const names = (await readdir(dirname(path))).filter((name) => name.startsWith(start));
  await Promise.all(names.map((name) => rm(join(dirname(path), name), { force: true })));
}

function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
