import { constants } from "node:fs";
import { DamageError, systemErrorText } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { type DataDir, DiskError, readWalIds, type WatchedIo } from "../../storage/disk/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import type { Config } from "../config/index.ts";
import type { Host } from "../process/index.ts";
import { damageOf, pathOf } from "./damage.ts";
import { readRecord, writeRecord } from "./damage-record.ts";
import { type Damage, DamagedError } from "./refusals.ts";

/** How often a member checks that its open files are still in the data directory. */
const FILES_CHECK_MS = 1000;
/** The pause before a failed read is repeated, or a missing file is looked for again. */
const CONFIRM_MS = 250;
/** A repeated read covers the largest value of the default settings. */
const REREAD_BYTES = 2 * 1024 * 1024;
/** The longest wait for each step on a disk that hangs. */
const DISK_WAIT_MS = 3000;
/** A drive tries a bad sector for seconds, and Linux gives it 30 of them. */
const REREAD_WAIT_MS = 40_000;

export interface DamageEvents {
  /**
   * The member has halted in this turn. The listener must end all calls and accept no more.
   * `damaged` follows, or `onFatal` if the cause turns out not to be damage.
   */
  halted(): void;
  /** The damage is recorded and the files are closed, as far as the disk allows. */
  damaged(damage: Damage): void;
}

export interface DamageHandlerOptions {
  readonly dir: DataDir;
  readonly config: Pick<Config, "acceptedDamage">;
  readonly host: Host;
  /** The member's own access to the files of `host`. */
  readonly files: WatchedIo;
  readonly logger: Logger;
  /** Without a listener, damage in a running member is a fatal error like any other. */
  readonly onDamage?: DamageEvents | undefined;
  readonly onFatal: (error: unknown) => void;
}

/** Takes all fatal errors of one member. For damage, it halts the member and writes the record. */
export class DamageHandler {
  readonly #options: DamageHandlerOptions;
  #member: Member | undefined;
  #isHalted = false;
  #isChecking = false;

  constructor(options: DamageHandlerOptions) {
    this.#options = options;
  }

  /**
   * The error with which a failed start rejects: a DamagedError, or `error` itself. Of all that a
   * start finds, only a wrong checksum is recorded, since a write by etcd would erase that
   * evidence. Each start finds the other kinds again, for as long as they last.
   */
  async refusalOf(error: unknown): Promise<unknown> {
    const { host, dir, files, config } = this.#options;
    const found = await this.#confirm(error);
    if (found === undefined) return error;
    files.freeze();
    await this.#inTime(files.closeAll());
    const ids = await readWalIds(host.io, dir.wal);
    const recorded = await readRecord(host.io, dir);
    // If the operator has accepted the record, they need to know what has failed nevertheless.
    const stands = recorded !== undefined && recorded.recordCode !== config.acceptedDamage;
    const damage = { ...(stands ? recorded : found), ids };
    const cause = error instanceof DamagedError ? error.cause : error;
    const needsRecord = !stands && cause instanceof DamageError;
    return new DamagedError(needsRecord ? await this.#record(damage) : damage, { cause });
  }

  /** Call when the member exists. */
  watch(member: Member): void {
    this.#member = member;
    if (this.#options.onDamage === undefined) return;
    const check = (): void => member.spawn(this.#checkFiles());
    check();
    member.every(FILES_CHECK_MS, check);
  }

  readonly fail = (error: unknown): void => {
    const { dir, files, onDamage, onFatal } = this.#options;
    // Work that was under way fails after the halt, because its files are closed.
    if (this.#isHalted) return;
    const member = this.#member;
    const mayBeDamage = damageOf(error, dir) !== undefined || isMissingFile(error);
    if (!mayBeDamage || onDamage === undefined || member === undefined) return onFatal(error);
    this.#isHalted = true;
    files.freeze();
    member.halt();
    onDamage.halted();
    this.#settle(error, member).then((damage) => onDamage.damaged(damage), onFatal);
  };

  /** Records the damage and closes the files. Rejects with `error` if that shows no damage. */
  async #settle(error: unknown, { ids }: Member): Promise<Damage> {
    const lost = await this.#inTime(this.#lostFiles());
    const found = lost ?? (await this.#confirm(error));
    if (found === undefined) throw error;
    const damage = { ...found, ids };
    // What is now in the place of a lost directory may be sound, such as a restored backup.
    const recorded = damage.part === "directory" ? damage : await this.#record(damage);
    await this.#inTime(this.#options.files.closeAll());
    return recorded;
  }

  /** The damage that an error shows. An I/O error counts only if the read fails a second time. */
  async #confirm(error: unknown): Promise<Damage | undefined> {
    const isIoError = error instanceof DiskError && error.isUnreadable && isEio(error.cause);
    if (isIoError && !(await this.#inTime(this.#failsAgain(error), REREAD_WAIT_MS)))
      return undefined;
    return damageOf(error, this.#options.dir);
  }

  async #failsAgain({ path, offset = 0 }: DiskError): Promise<boolean> {
    const { io, time } = this.#options.host;
    await time.sleep(CONFIRM_MS);
    const fd = await io.open(path, constants.O_RDONLY);
    try {
      const count = await io.read(fd, new Uint8Array(REREAD_BYTES), offset);
      // A read that meets a bad sector after good ones returns these, and only the next one fails.
      await io.read(fd, new Uint8Array(1), offset + count);
      return false;
    } catch (error) {
      return isEio(error);
    } finally {
      await io.close(fd);
    }
  }

  async #record(damage: Damage): Promise<Damage> {
    const { host, dir, logger } = this.#options;
    const writing = writeRecord(host, dir, damage).catch(systemErrorText);
    const result = (await this.#inTime(writing)) ?? "the disk does not answer";
    if (typeof result !== "string") return result;
    logger.error("failed to record the damage; a restart may not find it", { error: result });
    return damage;
  }

  async #checkFiles(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const damage = await this.#lostFiles();
    this.#isChecking = false;
    if (damage !== undefined) throw new DamagedError(damage);
  }

  /** The damage, if the page file or the last segment is no longer the file at its path. */
  async #lostFiles(): Promise<Damage | undefined> {
    const { dir, files, host } = this.#options;
    const database = pathOf("database", dir);
    const isNeeded = (path: string): boolean => path === database || path.endsWith(".wal");
    if ((await files.lost(isNeeded)).length === 0) return undefined;
    // The pause also lets the removal of a whole directory come to its end.
    await host.time.sleep(CONFIRM_MS);
    const [path, ...others] = await files.lost(isNeeded);
    if (path === undefined) return undefined;
    const reason = "it was deleted, moved or replaced while the member was running";
    if (others.length > 0) return { part: "directory", path: dir.path, reason };
    return { part: path === database ? "database" : "log", path, reason };
  }

  /** Resolves to undefined if the disk hangs. */
  #inTime<T>(work: Promise<T>, limitMs = DISK_WAIT_MS): Promise<T | undefined> {
    const timeout = this.#options.host.time.sleep(limitMs);
    return Promise.race([work, timeout.then(() => undefined)]);
  }
}

const codeOf = (error: unknown): unknown => (error as NodeJS.ErrnoException | undefined)?.code;
const isMissingFile = (error: unknown): boolean => codeOf(error) === "ENOENT";
const isEio = (error: unknown): boolean => codeOf(error) === "EIO";
