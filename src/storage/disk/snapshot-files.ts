import { constants } from "node:fs";
import { join } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import { system } from "../../common/system/index.ts";
import type { Snapshot, SnapshotMeta } from "../../wire/proto/index.ts";
import {
  decodeSnapFile,
  encodeSnapFile,
  snapDatabaseIndex,
  snapDatabaseName,
  snapFileName,
} from "../wal/index.ts";
import { ReceivedFile } from "./received-file.ts";
import {
  type FileIo,
  orDiskError,
  readFully,
  renameFile,
  syncDirectory,
  writeNewFile,
} from "./file-io.ts";

export interface SnapshotFilesOptions {
  /** `member/snap`. */
  readonly directory: string;
  readonly io: FileIo;
  /** How many `.snap` files to keep (`--max-snapshots`); 0 keeps all. */
  readonly kept: number;
  readonly warn: (text: string) => void;
}

/**
 * The snapshot directory. It has `.snap` files, each with the position of a snapshot, and databases
 * that a leader sent. A file gets its name when it is complete and synced.
 */
export class SnapshotFiles {
  readonly #options: SnapshotFilesOptions;
  #temporaries = 0;
  /** The file of the newest snapshot that this process has written to the log. */
  #logged = "";

  constructor(options: SnapshotFilesOptions) {
    this.#options = options;
  }

  /** Writes a `.snap` file. Throws DiskError. */
  async save(snapshot: Snapshot): Promise<void> {
    const { io, directory } = this.#options;
    const temporary = this.#temporaryName();
    await writeNewFile(io, join(directory, temporary), [encodeSnapFile(snapshot)]);
    await this.#name(temporary, snapFileName(snapshot.meta.term, snapshot.meta.index));
  }

  /** Reads the `.snap` file of a position. Throws DiskError, or ProtoError if it is damaged. */
  async load(meta: SnapshotMeta): Promise<Snapshot> {
    const { io } = this.#options;
    const path = this.pathOf(meta);
    const fd = await orDiskError(io.open(path, constants.O_RDONLY, 0), { path, doing: "open" });
    try {
      const bytes = new Uint8Array(await orDiskError(io.size(fd), { path, doing: "stat" }));
      await readFully(io, { fd, path }, bytes, 0);
      return decodeSnapFile(bytes);
    } finally {
      await io.close(fd);
    }
  }

  /** The path of the `.snap` file of a position. */
  pathOf({ term, index }: SnapshotMeta): string {
    return join(this.#options.directory, snapFileName(term, index));
  }

  /** Creates a file for a database that a leader is sending. Throws DiskError. */
  createDatabase(): Promise<ReceivedFile> {
    const { io, directory } = this.#options;
    return ReceivedFile.create(io, directory, this.#temporaryName());
  }

  /** Whether the received database of this snapshot exists. Throws DiskError. */
  async hasDatabase(index: number): Promise<boolean> {
    return (await this.#list()).includes(snapDatabaseName(index));
  }

  /** The path of a received database. */
  databasePath(index: number): string {
    return join(this.#options.directory, snapDatabaseName(index));
  }

  /**
   * Removes the received database of a snapshot. A failure is only logged as a warning, because
   * `purge` removes the file after a later snapshot.
   */
  async removeDatabase(index: number): Promise<void> {
    const { warn } = this.#options;
    try {
      await this.#remove([snapDatabaseName(index)]);
    } catch (error) {
      warn(`cannot remove a received snapshot: ${systemErrorText(error as Error)}`);
    }
  }

  /**
   * Renames a received database to `db`, which makes it the member's page file, and returns that
   * path. The old page file disappears when it is closed. Throws DiskError.
   */
  async adoptDatabase(index: number): Promise<string> {
    if (!system.replacesOpenFiles && (await this.#list()).includes("db")) {
      // A removed file may keep its name until it is closed, so it gets another name first. After
      // a crash here, the start finds no `db`, and takes the received database that the log names.
      const old = this.#temporaryName();
      await this.#name("db", old);
      await this.#tryToRemove(() => [old]);
    }
    await this.#name(snapDatabaseName(index), "db");
    return join(this.#options.directory, "db");
  }

  /**
   * Call when the log names this snapshot. Removes received databases of older snapshots. Other
   * received databases stay, because they may be about to be adopted.
   */
  purge({ term, index }: SnapshotMeta): Promise<void> {
    this.#logged = snapFileName(term, index);
    return this.#tryToRemove((files) =>
      files.filter((file) => (snapDatabaseIndex(file) ?? index) < index),
    );
  }

  /**
   * Removes the oldest `.snap` files beyond the number to keep. A file that the log does not name
   * yet is not counted: after a crash, the restart needs the previous file.
   */
  trim(): Promise<void> {
    const isLogged = (file: string): boolean => file.endsWith(".snap") && file <= this.#logged;
    return this.#tryToRemove((files) =>
      oldest(files.filter(isLogged).toSorted(), this.#options.kept),
    );
  }

  async #tryToRemove(choose: (files: string[]) => readonly string[]): Promise<void> {
    try {
      await this.#remove(choose(await this.#list()));
    } catch (error) {
      this.#options.warn(`cannot remove old snapshots: ${systemErrorText(error as Error)}`);
    }
  }

  /**
   * Removes all received databases. For the start, after the database that the log needs was
   * adopted.
   */
  async removeDatabases(): Promise<void> {
    const files = await this.#list();
    await this.#remove(files.filter((file) => snapDatabaseIndex(file) !== undefined));
  }

  async #remove(files: readonly string[]): Promise<void> {
    const { io, directory } = this.#options;
    for (const file of files) await io.unlink(join(directory, file));
    if (files.length > 0) await syncDirectory(io, directory);
  }

  #list(): Promise<string[]> {
    const { io, directory } = this.#options;
    return orDiskError(io.readdir(directory), { path: directory, doing: "list" });
  }

  #name(from: string, to: string): Promise<void> {
    const { io, directory } = this.#options;
    return renameFile(io, { directory, from, to });
  }

  /** `tmp*` files are removed at the next start, if the process ends before it renames them. */
  #temporaryName(): string {
    return `tmp-${this.#temporaries++}`;
  }
}

/**
 * All but the last `kept` of the sorted names. If `kept` is 0, all files are kept, and the list is
 * empty.
 */
function oldest(files: readonly string[], kept: number): readonly string[] {
  return kept === 0 ? [] : files.slice(0, Math.max(0, files.length - kept));
}
