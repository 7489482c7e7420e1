/**
 * Replaces a member's files by new ones. That takes several renames, with `--wal-dir` on two disks,
 * so a record decides which files count:
 *
 *     DATA-DIR/member.takeover/   the new files
 *     WAL-DIR/wal.takeover/       the new log, if the log is outside `member`
 *     DATA-DIR/takeover.json      the record: {"version":1,"wal":"member/wal","outcome":{...}}
 *
 * Until the record exists, the old files are untouched. While it exists, no member starts, and the
 * next run goes on with the renames. The old files end in `member.before-takeover`.
 */
import { existsSync } from "node:fs";
import { lchown, readdir, readFile, rm, stat } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import { textToBytes } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { makeDirectories } from "../../../common/files/index.ts";
import {
  type DataDir,
  nodeFileIo as io,
  renameFile,
  syncDirectory,
  TAKEOVER_RECORD,
  walExists,
  writeNewFile,
} from "../../../storage/disk/index.ts";
import { finishPuttingAside, isLogSeparate, putAside } from "../../../server/members-file/index.ts";
import { syncPath } from "../database.ts";

const VERSION = 1;
const NEW_MEMBER = "member.takeover";
const NEW_RECORD = `${TAKEOVER_RECORD}.tmp`;

/** The caller must lock the directory. Methods throw `Exit` and the errors of files. */
export class Replacement<Outcome> {
  /** Where the caller writes the new database and the new log. */
  readonly snap: string;
  readonly wal: string;
  readonly #dir: DataDir;
  readonly #member: string;
  readonly #record: string;
  /** The top folders of the new files. */
  readonly #folders: readonly string[];

  constructor(dir: DataDir) {
    const fresh = join(dir.path, NEW_MEMBER);
    this.#dir = dir;
    this.#member = join(dir.path, "member");
    this.#record = join(dir.path, TAKEOVER_RECORD);
    this.snap = join(fresh, "snap");
    this.wal = isLogSeparate(dir)
      ? join(dir.wal, "wal.takeover")
      : join(fresh, relative(this.#member, dir.wal));
    this.#folders = isLogSeparate(dir) ? [fresh, this.wal] : [fresh];
  }

  get isDecided(): boolean {
    return existsSync(this.#record);
  }

  /** Makes empty folders for the new files. */
  async begin(): Promise<void> {
    const dir = this.#dir;
    const { dev } = await stat(dir.path);
    // After a reboot, such a mount would cover new files with old ones.
    for (const path of isLogSeparate(dir) ? [dir.snap] : [dir.snap, dir.wal]) {
      if ((await stat(path)).dev === dev) continue;
      const advice = "copy the data directory to one file system, and take over on the copy";
      throw new Exit(EXIT.error, `${path} is on a file system of its own; ${advice}`);
    }
    await this.discard();
    for (const path of [this.snap, this.wal]) makeDirectories(path, 0o700);
  }

  /** Removes the new files. Not for a replacement that is decided. */
  async discard(): Promise<void> {
    for (const path of [...this.#folders, join(this.#dir.path, NEW_RECORD)])
      await rm(path, { recursive: true, force: true });
  }

  /** Makes the new files durable, gives them to the owner of the old ones, and writes the record. */
  async decide(outcome: Outcome): Promise<void> {
    const { path: directory, snap, wal } = this.#dir;
    const { uid, gid } = await stat(snap);
    for (const folder of this.#folders) {
      for (const name of [...(await readdir(folder, { recursive: true })), "."]) {
        if (process.geteuid?.() === 0) await lchown(join(folder, name), uid, gid);
        await syncPath(join(folder, name));
      }
      await syncPath(join(folder, ".."));
    }
    const record = JSON.stringify({ version: VERSION, wal: relative(directory, wal), outcome });
    await writeNewFile(io, join(directory, NEW_RECORD), [textToBytes(`${record}\n`)]);
    await renameFile(io, { directory, from: NEW_RECORD, to: TAKEOVER_RECORD });
  }

  /** Makes the renames that are left, removes the record, and returns what `decide` was given. */
  async finish(): Promise<Outcome> {
    const dir = this.#dir;
    const outcome = await this.#readRecord();
    // A killed run may not have synced its last rename.
    await syncDirectory(io, dir.path);
    if (existsSync(this.snap)) {
      if (isLogSeparate(dir)) await finishPuttingAside(io, dir);
      if (existsSync(this.#member)) await putAside(io, dir, "before-takeover");
      await renameFile(io, { directory: dir.path, from: NEW_MEMBER, to: "member" });
    }
    if (existsSync(this.wal)) {
      for (const name of await readdir(this.wal))
        await io.rename(join(this.wal, name), join(dir.wal, name));
      await syncDirectory(io, dir.wal);
      await rm(this.wal, { recursive: true });
    }
    await io.unlink(this.#record);
    await syncDirectory(io, dir.path);
    return outcome;
  }

  async #readRecord(): Promise<Outcome> {
    const dir = this.#dir;
    const record = parseRecord(await readFile(this.#record, "utf8"));
    if (record === undefined)
      throw new Exit(EXIT.error, `${this.#record} is damaged, or of a later version`);
    const wal = resolve(dir.path, record.wal);
    if (wal !== dir.wal)
      throw new Exit(EXIT.error, `a takeover was interrupted; finish it with --wal-dir ${wal}`);
    const isLogInPlace = !existsSync(this.snap) && (await walExists(io, wal));
    if (!isLogInPlace && !existsSync(this.wal))
      throw new Exit(EXIT.error, `the new log ${this.wal} is missing; is its disk mounted?`);
    return record.outcome as Outcome;
  }
}

function parseRecord(
  text: string,
): { readonly wal: string; readonly outcome: unknown } | undefined {
  try {
    const { version, wal, outcome } = JSON.parse(text);
    return version === VERSION && typeof wal === "string" ? { wal, outcome } : undefined;
  } catch {
    return undefined;
  }
}
