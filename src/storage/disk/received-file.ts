import { constants } from "node:fs";
import { join } from "node:path";
import { allocBytes } from "../../common/base/index.ts";
import { snapDatabaseName } from "../wal/index.ts";
import { type FileIo, orDiskError, renameFile, writeFully } from "./file-io.ts";

/**
 * The file is synced after this many bytes, so that the final sync is short and other files do not
 * wait long for theirs. The next bytes are written meanwhile.
 */
const SYNC_BYTES = 4 * 1024 * 1024;
/**
 * Bytes are written in blocks of this size. A socket delivers 64 KiB at a time, too little to be
 * worth a call to the thread pool.
 */
const BLOCK_BYTES = 1024 * 1024;

/**
 * A database that a leader sends. It has a temporary name until it is complete and synced. One call
 * at a time.
 */
export class ReceivedFile {
  readonly #io: FileIo;
  readonly #directory: string;
  readonly #name: string;
  readonly #fd: number;
  /** One block gathers bytes while the other is written. */
  #gathering = allocBytes(BLOCK_BYTES);
  #other = allocBytes(BLOCK_BYTES);
  #gathered = 0;
  /** The file offset of the block that is being gathered. */
  #offset = 0;
  #unsynced = 0;
  #writing: Promise<void> = Promise.resolve();
  #syncing: Promise<void> = Promise.resolve();
  #isClosed = false;

  private constructor(io: FileIo, directory: string, name: string, fd: number) {
    this.#io = io;
    this.#directory = directory;
    this.#name = name;
    this.#fd = fd;
  }

  /** Throws DiskError. */
  static async create(io: FileIo, directory: string, name: string): Promise<ReceivedFile> {
    const path = join(directory, name);
    const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC;
    const fd = await orDiskError(io.open(path, flags, 0o600), { path, doing: "create" });
    return new ReceivedFile(io, directory, name, fd);
  }

  get sizeBytes(): number {
    return this.#offset + this.#gathered;
  }

  /**
   * Appends bytes. The caller may reuse their memory afterwards. Throws DiskError, which may
   * concern earlier bytes.
   */
  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const part = bytes.subarray(at, at + BLOCK_BYTES - this.#gathered);
      this.#gathering.set(part, this.#gathered);
      this.#gathered += part.length;
      at += part.length;
      if (this.#gathered === BLOCK_BYTES) await this.#sendBlock();
    }
  }

  /**
   * Writes the rest, syncs the file, and renames it to `<index>.snap.db`. If that fails, removes
   * the temporary file and throws DiskError.
   */
  async finish(index: number): Promise<void> {
    try {
      await this.#sendBlock();
      await this.#writing;
      await this.#syncing;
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

  /** Begins to write the gathered bytes, once the block before them is written. */
  async #sendBlock(): Promise<void> {
    await this.#writing;
    this.#writing = this.#writeBlock(this.#gathering.subarray(0, this.#gathered), this.#offset);
    // The next wait for this write reports its error.
    this.#writing.catch(() => {});
    [this.#gathering, this.#other] = [this.#other, this.#gathering];
    this.#offset += this.#gathered;
    this.#gathered = 0;
  }

  async #writeBlock(block: Uint8Array, offset: number): Promise<void> {
    await writeFully(this.#io, { fd: this.#fd, path: this.#path }, block, offset);
    this.#unsynced += block.length;
    if (this.#unsynced < SYNC_BYTES) return;
    await this.#syncing;
    this.#syncing = this.#sync();
    this.#syncing.catch(() => {});
  }

  async #sync(): Promise<void> {
    this.#unsynced = 0;
    await orDiskError(this.#io.sync(this.#fd), { path: this.#path, doing: "sync" });
  }

  async #close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#writing.catch(() => {});
    await this.#syncing.catch(() => {});
    await this.#io.close(this.#fd);
  }
}
