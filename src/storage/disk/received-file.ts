import { constants } from "node:fs";
import { join } from "node:path";
import { type BlockSink, BlockWriter } from "../../common/files/index.ts";
import { snapDatabaseName } from "../wal/index.ts";
import { type FileIo, orDiskError, renameFile, writeFully } from "./file-io.ts";

/** Few, because the log is often on the same disk, and its writes wait for a sync. */
const SYNC_BYTES = 4 * 1024 * 1024;

/**
 * A database that a leader sends. It has a temporary name until it is complete and synced. One call
 * at a time.
 */
export class ReceivedFile {
  readonly #io: FileIo;
  readonly #directory: string;
  readonly #name: string;
  readonly #fd: number;
  readonly #writer: BlockWriter;
  #isClosed = false;

  private constructor(io: FileIo, directory: string, name: string, fd: number) {
    this.#io = io;
    this.#directory = directory;
    this.#name = name;
    this.#fd = fd;
    const sink: BlockSink = {
      write: (block, offset) => writeFully(io, { fd, path: this.#path }, block, offset),
      sync: () => this.#sync(),
    };
    this.#writer = new BlockWriter(sink, { syncBytes: SYNC_BYTES });
  }

  /** Throws DiskError. */
  static async create(io: FileIo, directory: string, name: string): Promise<ReceivedFile> {
    const path = join(directory, name);
    const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC;
    const fd = await orDiskError(io.open(path, flags, 0o600), { path, doing: "create" });
    return new ReceivedFile(io, directory, name, fd);
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  /**
   * Appends bytes. The caller may reuse their memory afterwards. Throws DiskError, which may
   * concern earlier bytes.
   */
  write(bytes: Uint8Array): Promise<void> {
    return this.#writer.write(bytes);
  }

  /**
   * Writes the rest, syncs the file, and renames it to `<index>.snap.db`. If that fails, removes
   * the temporary file and throws DiskError.
   */
  async finish(index: number): Promise<void> {
    try {
      await this.#writer.flush();
      await this.#sync();
      await this.#close();
      const to = snapDatabaseName(index);
      await renameFile(this.#io, { directory: this.#directory, from: this.#name, to });
    } catch (error) {
      await this.abort();
      throw error;
    }
  }

  /** Removes the file. */
  async abort(): Promise<void> {
    await this.#close().catch(() => {});
    await this.#io.unlink(this.#path).catch(() => {});
  }

  get #path(): string {
    return join(this.#directory, this.#name);
  }

  async #sync(): Promise<void> {
    await orDiskError(this.#io.sync(this.#fd), { path: this.#path, doing: "sync" });
  }

  async #close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#writer.settled();
    await this.#io.close(this.#fd);
  }
}
