import { allocBytes, copyBytes } from "../../common/base/index.ts";
import {
  BoltError,
  isLeafPage,
  type PageChecksums,
  pageOverflow,
  type PageSource,
  type PageWrite,
} from "../bolt/index.ts";
import { DiskError, type FileIo, readFully } from "./file-io.ts";
import { PageCache } from "./page-cache.ts";
import { ReadAhead } from "./read-ahead.ts";

/** The size of the table `#seen`. Pages that hash to the same slot displace each other. */
const SEEN_PAGES = 65_536;
/** Copying a longer gap between two values costs more than a read of its own. */
const VALUE_GAP_BYTES = 4096;
const LONG_RUN_BYTES = 1024 * 1024;
/** Node reads no more in one call, and no request makes a longer page. */
const RUN_BYTES_MAX = 2 ** 31 - 1;

/** The file to read. Path and sizes may change. */
export interface ReadableFile {
  readonly fd: number;
  readonly path: string;
  readonly pageSize: number;
  readonly sizeBytes: number;
  readonly checksums: PageChecksums;
}

/**
 * Reads pages through a bounded cache. While a commit is written, its pages are read from memory.
 * A synchronous reader reads missing pages at once; any other one leaves that to `load`. A page
 * that comes from the file with a wrong checksum causes a BoltError.
 */
export class PageReader implements PageSource {
  readonly #file: ReadableFile;
  readonly #io: FileIo;
  readonly #cache: PageCache;
  readonly #isSynchronous: boolean;
  /** The pages of the commit that is being written. The file may not have them yet. */
  #inFlight: Map<number, Uint8Array> | undefined;
  /** Counts changes of the file. What `load` reads during a change may be outdated. */
  #changes = 0;
  #isClosed = false;
  readonly #ahead = new ReadAhead((bytes, offset) => this.#readNow(bytes, offset));
  /**
   * A second read-ahead buffer for `read`, which must not invalidate the results of brief reads.
   */
  readonly #aheadOfCache = new ReadAhead((bytes, offset) => this.#readNow(bytes, offset));
  /** A third one for `readExactly`, which reads ahead only among neighbours. */
  readonly #aheadOfValues = new ReadAhead((bytes, at) => this.#readNow(bytes, at), VALUE_GAP_BYTES);
  /** Pages that were read briefly once. A page that is read again is put into the cache. */
  readonly #seen = new Uint32Array(SEEN_PAGES);

  constructor(
    file: ReadableFile,
    options: { readonly io: FileIo; readonly cacheBytes: number; readonly isSynchronous: boolean },
  ) {
    this.#file = file;
    this.#io = options.io;
    this.#cache = new PageCache(options.cacheBytes);
    this.#isSynchronous = options.isSynchronous;
  }

  get checksums(): PageChecksums {
    return this.#file.checksums;
  }

  read(id: number): Uint8Array | undefined {
    const cached = this.#cache.get(id);
    const unwritten = this.#inFlight?.get(id);
    if (cached !== undefined || (unwritten === undefined && !this.#isSynchronous)) return cached;
    const bytes = copyBytes(unwritten ?? this.#readRun(this.#aheadOfCache, id));
    this.#cache.set(id, bytes);
    return bytes;
  }

  /**
   * Reads a page, perhaps without its overflow. The page is not put into the cache, because a walk
   * over all pages would evict everything else.
   */
  readFirst(id: number): Uint8Array | undefined {
    const held = this.#cache.peek(id) ?? this.#inFlight?.get(id);
    if (held !== undefined || !this.#isSynchronous) return held;
    const { pageSize, sizeBytes } = this.#file;
    const page = this.#ahead.read(id * pageSize, pageSize, sizeBytes);
    this.checksums.check(id, page);
    return page;
  }

  /**
   * Reads a page with its overflow, valid until the next brief read. The page is put into the cache
   * only if it was read briefly before and has no overflow: new memory for a longer page costs more
   * than reading it from the system's cache again.
   */
  readBriefly(id: number): Uint8Array | undefined {
    const held = this.#cache.peek(id) ?? this.#inFlight?.get(id);
    if (held !== undefined || !this.#isSynchronous) return held;
    const seen = id % SEEN_PAGES;
    const page = this.#readRun(this.#ahead, id);
    if (page.length > this.#file.pageSize) return page;
    if (this.#seen[seen] === id) return this.#keepBriefly(id, page);
    this.#seen[seen] = id;
    return page;
  }

  readExactly(offset: number, length: number): Uint8Array | undefined {
    const { sizeBytes } = this.#file;
    if (!this.#isSynchronous || offset + length > sizeBytes) return undefined;
    return this.#aheadOfValues.read(offset, length, sizeBytes);
  }

  /**
   * Reads a page with its overflow into the cache. When the file changes meanwhile, the result is
   * dropped: the caller will ask again for the page that it needs then. Rejects with DiskError.
   */
  async load(page: number): Promise<void> {
    // The file may still hold the old content of a page that is being written.
    if (this.#inFlight?.has(page)) return;
    const begun = this.#changes;
    const isOutdated = (): boolean => begun !== this.#changes || this.checksums.isFree(page);
    const offset = page * this.#file.pageSize;
    const first = await this.readPart(offset, this.#file.pageSize);
    if (isOutdated()) return;
    const length = this.#runBytes(page, first);
    const bytes = length === first.length ? first : await this.readPart(offset, length);
    if (isOutdated()) return;
    this.checksums.check(page, bytes);
    this.#cache.set(page, bytes);
  }

  /** Reads bytes of the file, fewer where it ends. Rejects with DiskError. */
  async readPart(offset: number, length: number): Promise<Uint8Array> {
    const bytes = allocBytes(Math.max(0, Math.min(length, this.#file.sizeBytes - offset)));
    await readFully(this.#io, this.#file, bytes, offset);
    return bytes;
  }

  /** Call this before the file is cut, so that loads that are under way drop their results. */
  fileChanges(): void {
    this.#changes++;
  }

  /**
   * Call this before a commit is written: until `commitEnds`, its pages are read from memory. The
   * commit's branches go into the cache, because they will be needed soon. Its leaves do not: many
   * writes would evict the pages that are in use.
   */
  commitBegins(pages: readonly PageWrite[]): void {
    this.#inFlight = new Map();
    for (const { page, bytes } of pages) {
      this.#inFlight.set(page, bytes);
      if (isLeafPage(bytes)) this.#cache.delete(page);
      else this.#cache.set(page, copyBytes(bytes));
    }
    this.#changes++;
    this.#forget();
  }

  get isCommitting(): boolean {
    return this.#inFlight !== undefined;
  }

  /** Call this when the commit is in the file, so that its pages can be read from there. */
  commitEnds(): void {
    this.#forget();
    this.#inFlight = undefined;
  }

  close(): void {
    this.#isClosed = true;
  }

  #forget(): void {
    this.#ahead.forget();
    this.#aheadOfCache.forget();
    this.#aheadOfValues.forget();
  }

  /**
   * Caches a page in an evicted page's memory. Otherwise a range that exceeds the cache would
   * produce much garbage.
   */
  #keepBriefly(id: number, page: Uint8Array): Uint8Array {
    const bytes = this.#cache.makeSpace(page.length) ?? allocBytes(page.length);
    bytes.set(page);
    this.#cache.set(id, bytes, { isLent: false });
    return bytes;
  }

  /** A page with its overflow, valid until the next read of `ahead`. */
  #readRun(ahead: ReadAhead, id: number): Uint8Array {
    const { pageSize, sizeBytes } = this.#file;
    const first = ahead.read(id * pageSize, pageSize, sizeBytes);
    const length = this.#runBytes(id, first);
    const run = length === pageSize ? first : ahead.read(id * pageSize, length, sizeBytes);
    this.checksums.check(id, run);
    return run;
  }

  /** Fills `bytes` from an offset of the file on. */
  #readNow(bytes: Uint8Array, offset: number): void {
    const { fd, path } = this.#file;
    const { length } = bytes;
    let done = 0;
    try {
      // After a close, the system may have given the descriptor's number to another file.
      if (this.#isClosed) throw new Error("the file is closed");
      while (done < length) {
        const rest = done === 0 ? bytes : bytes.subarray(done);
        const count = this.#io.readSync(fd, rest, offset + done);
        if (count === 0) throw new Error("the file ends here");
        done += count;
      }
    } catch (cause) {
      throw new DiskError({ path, offset: offset + done, doing: "read", cause });
    }
  }

  /** Length of a page with its overflow, by its first page. */
  #runBytes(id: number, first: Uint8Array): number {
    const { pageSize, sizeBytes, path } = this.#file;
    const length = (1 + pageOverflow(first)) * pageSize;
    const offset = id * pageSize;
    // If the page is known, a damaged length shows before it causes a long read.
    if (length > LONG_RUN_BYTES || offset + length > sizeBytes) this.checksums.check(id, first);
    if (offset + length <= sizeBytes && length <= RUN_BYTES_MAX) return length;
    throw new BoltError(
      `page ${id} at offset ${offset} of ${path} claims ${length} bytes, which is too many`,
    );
  }
}
