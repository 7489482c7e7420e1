import { constants } from "node:fs";
import { system } from "../../common/system/index.ts";
import { DiskError, type FileIo, orDiskError, writeFully } from "./file-io.ts";

/** Zeros written at once, and the pause between two writes: at most 20 MB/s. */
const PIECE_BYTES = 1024 * 1024;
const PIECE_PAUSE_MS = 50;
/** Pause before the next attempt when the disk is full. */
const FULL_DISK_PAUSE_MS = 1000;

/**
 * Only writes up to this length may block the event loop; longer ones run in a thread. Most
 * requests are shorter, including Kubernetes objects.
 */
const SMALL_BYTES = 8192;
/**
 * After a blocking write that takes longer than `SLOW_WRITE_MS`, all writes run in a thread for at
 * most `SLOW_DISK_MS`: see `#avoidBlocking`.
 */
const SLOW_WRITE_MS = 3;
const SLOW_DISK_MS = 1000;

/** With O_DSYNC, one call writes and syncs. Without it, a sync follows each write. */
const WRITES_ARE_SYNCED = system.hasSyncedWrites;
const OPEN_FLAGS = constants.O_RDWR | (WRITES_ARE_SYNCED ? constants.O_DSYNC : 0);

const ZEROS = new Uint8Array(PIECE_BYTES);

/** What a segment needs to write. */
export interface SegmentPort {
  readonly io: FileIo;
  readonly warn: (text: string) => void;
  readonly time: SegmentTime;
  /**
   * Whether the owner of the log allows small writes to block the event loop now. Such writes are
   * faster than writes in a thread.
   */
  readonly mayBlock: () => boolean;
}

/** Monotonic milliseconds, and pauses that do not keep the process running. */
export interface SegmentTime {
  now(): number;
  sleep(ms: number): Promise<void>;
}

/**
 * Appends to a segment of the log in synced writes, and prepares space for later ones by writing
 * zeros. Writing into prepared space syncs faster, because the size and the extents of the file do
 * not change. A full disk is then noticed first by the preparation, which can wait, and not by a
 * write of the log, where it would be fatal. Real zeros are written, because a sparse file would
 * not reserve any space.
 */
export class SegmentFile {
  path: string;
  /** Where the next record goes. It changes when a write begins. */
  position: number;
  /** The end of the records and zeros. Zeros that are being written begin there. */
  #prepared: number;
  /** How far ahead of `position` to prepare. */
  #aheadBytes = 0;
  #piece: Promise<void> | undefined;
  #isPausing = false;
  #failure: DiskError | undefined;
  /** Writes run in a thread until `#slowUntilMs`, the end of a period of `#slowForMs`. */
  #slowUntilMs = 0;
  #slowForMs = 0;
  readonly #io: FileIo;
  readonly #fd: number;
  /**
   * Zeros are written through a descriptor of their own. The system reports a failed sync once to
   * each descriptor, so with a single one, a failed sync of zeros could hide that of a record.
   */
  readonly #zerosFd: number;
  readonly #segmentBytes: number;
  readonly #port: SegmentPort;

  /**
   * Opens a segment for appending at `position`. The rest of the file must be zeros. Throws
   * DiskError.
   */
  static async open(
    port: SegmentPort,
    at: { path: string; position: number; create: boolean; segmentBytes: number },
  ): Promise<SegmentFile> {
    const { io } = port;
    const flags = at.create ? OPEN_FLAGS | constants.O_CREAT | constants.O_TRUNC : OPEN_FLAGS;
    const what = { path: at.path, doing: "open" };
    const fd = await orDiskError(io.open(at.path, flags, 0o600), what);
    const zerosFd = await orDiskError(io.open(at.path, OPEN_FLAGS), what);
    const fileBytes = await orDiskError(io.size(fd), what);
    return new SegmentFile(port, { ...at, fd, zerosFd, fileBytes });
  }

  private constructor(
    port: SegmentPort,
    at: {
      path: string;
      fd: number;
      zerosFd: number;
      position: number;
      fileBytes: number;
      segmentBytes: number;
    },
  ) {
    this.#port = port;
    this.#io = port.io;
    this.#fd = at.fd;
    this.#zerosFd = at.zerosFd;
    this.path = at.path;
    this.position = at.position;
    this.#prepared = at.fileBytes;
    this.#segmentBytes = at.segmentBytes;
  }

  /**
   * Appends bytes, and resolves when they are on the disk. One call at a time. Throws DiskError.
   */
  async write(bytes: Uint8Array): Promise<void> {
    const position = this.position;
    this.position += bytes.length;
    // Zeros that are being written to the same place could overwrite the bytes.
    if (this.#piece !== undefined && this.position > this.#prepared) await this.#piece;
    if (this.#failure !== undefined) throw this.#failure;
    if (this.position > this.#prepared) this.#prepared = this.position;
    const written = this.#mayBlock(bytes) ? this.#writeNow(bytes, position) : 0;
    if (written < bytes.length) {
      const rest = bytes.subarray(written);
      await writeFully(this.#io, { fd: this.#fd, path: this.path }, rest, position + written);
    }
    if (!WRITES_ARE_SYNCED) await this.#sync();
    if (this.#aheadBytes > 0) this.#prepareNext(PIECE_PAUSE_MS);
  }

  /**
   * Whether to write synchronously. Handing a write to a thread takes as long as a fast disk takes
   * to sync, which would double the latency for a single client. So on Linux small writes block the
   * event loop, unless the disk was slow lately, zeros are being written to this file, or the owner
   * of the log forbids it.
   */
  #mayBlock(bytes: Uint8Array): boolean {
    const isSmall = bytes.length <= SMALL_BYTES && WRITES_ARE_SYNCED;
    if (!isSmall || this.#piece !== undefined || !this.#port.mayBlock()) return false;
    return this.#port.time.now() >= this.#slowUntilMs;
  }

  /** Returns how many bytes were written. Throws DiskError. */
  #writeNow(bytes: Uint8Array, position: number): number {
    const beganMs = this.#port.time.now();
    try {
      return this.#io.writeSync?.(this.#fd, bytes, position) ?? 0;
    } catch (cause) {
      throw new DiskError({ path: this.path, offset: position, doing: "write", cause });
    } finally {
      const tookMs = this.#port.time.now() - beganMs;
      if (tookMs > SLOW_WRITE_MS) this.#avoidBlocking({ beganMs, tookMs });
    }
  }

  /**
   * Sends writes to a thread after a slow one. A fast disk also has a slow write now and then, so
   * the period is only the square of the delay: 16 ms after 4 ms. It doubles while slow writes
   * recur, so a disk that stays slow soon blocks the event loop only once in `SLOW_DISK_MS`.
   */
  #avoidBlocking({ beganMs, tookMs }: { beganMs: number; tookMs: number }): void {
    const recurs = beganMs < this.#slowUntilMs + SLOW_DISK_MS;
    const periodMs = Math.max(tookMs ** 2, recurs ? 2 * this.#slowForMs : 0);
    this.#slowForMs = Math.min(SLOW_DISK_MS, periodMs);
    this.#slowUntilMs = beganMs + tookMs + this.#slowForMs;
  }

  /** Keeps so many bytes after the records prepared, in the background. */
  prepare(aheadBytes: number): void {
    this.#aheadBytes = aheadBytes;
    this.#prepareNext(PIECE_PAUSE_MS);
  }

  /**
   * Changes the file's length and changes it back, which makes the system write it again. After a
   * failed sync it may be only in memory, and writes within it do not store it. Throws DiskError.
   */
  async syncLength(): Promise<void> {
    // Without sparse files, growth needs a free block. So zeros are cut instead, if some will stay.
    const change = this.#prepared - this.position >= 16 ? -8 : 8;
    for (const length of [this.#prepared + change, this.#prepared]) {
      await orDiskError(this.#io.truncate(this.#fd, length), { path: this.path, doing: "resize" });
    }
    await this.#sync();
  }

  /** Cuts the file after its records, and syncs. Throws DiskError. */
  async truncate(): Promise<void> {
    await this.#stopPreparing();
    const what = { path: this.path, offset: this.position, doing: "truncate" };
    await orDiskError(this.#io.truncate(this.#fd, this.position), what);
    this.#prepared = this.position;
    await this.#sync();
  }

  async close(): Promise<void> {
    await this.#stopPreparing();
    await this.#io.close(this.#zerosFd);
    await this.#io.close(this.#fd);
  }

  async #stopPreparing(): Promise<void> {
    this.#aheadBytes = 0;
    await this.#piece;
  }

  #sync(): Promise<void> {
    return orDiskError(this.#io.sync(this.#fd), { path: this.path, doing: "sync" });
  }

  #prepareNext(pauseMs: number): void {
    if (this.#isPausing || this.#piece !== undefined) return;
    if (this.#prepared >= Math.min(this.#segmentBytes, this.position + this.#aheadBytes)) return;
    this.#isPausing = true;
    void this.#port.time.sleep(pauseMs).then(() => {
      this.#isPausing = false;
      if (this.#aheadBytes > 0) this.#piece = this.#preparePiece();
    });
  }

  async #preparePiece(): Promise<void> {
    const from = Math.min(this.#segmentBytes, Math.max(this.#prepared, this.position));
    const bytes = ZEROS.subarray(0, Math.min(PIECE_BYTES, this.#segmentBytes - from));
    let pauseMs = PIECE_PAUSE_MS;
    try {
      await writeFully(this.#io, { fd: this.#zerosFd, path: this.path }, bytes, from);
      this.#prepared = Math.max(this.#prepared, from + bytes.length);
    } catch (error) {
      this.#pieceFailed(error as DiskError);
      pauseMs = FULL_DISK_PAUSE_MS;
    }
    this.#piece = undefined;
    this.#prepareNext(pauseMs);
  }

  /**
   * Warns that zeros could not be written. A full disk is not fatal yet, because records still fit
   * into prepared space. Any other error ends the preparation, and makes all later writes fail.
   */
  #pieceFailed(error: DiskError): void {
    this.#port.warn(`cannot prepare space for the log: ${error.message}`);
    if (error.code === "ENOSPC" || error.code === "EDQUOT") return;
    this.#failure = error;
    this.#aheadBytes = 0;
  }
}
