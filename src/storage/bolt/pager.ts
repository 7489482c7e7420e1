import { EMPTY_BYTES, Loan, PageMiss, type Slices, spareMemory } from "../../common/base/index.ts";
import type { PageChecksums } from "./checksums.ts";
import { BoltError } from "./errors.ts";
import {
  BRANCH_PAGE,
  damaged,
  ELEMENT_BYTES,
  LEAF_PAGE,
  PAGE_HEADER_BYTES,
  pageCount,
  pageFlags,
  pageId,
  pageOverflow,
} from "./page.ts";
import { type PairListener, Places } from "./places.ts";
import { Runs } from "./runs.ts";

/** A cache over the file. Each read may throw a PageMiss that says what the source must load. */
export interface PageSource {
  /**
   * Set by a source that checks each page as it comes from the file. The Db keeps the checksums up
   * to date, and stores their total.
   */
  readonly checksums?: PageChecksums;
  /** The limit of the source's cache. */
  readonly cacheBytes?: number;
  /**
   * The bytes of the `1 + overflow` pages from page `id` on; undefined when they are not in memory.
   * The returned bytes must never change, so they cannot be those of a `Commit`.
   */
  read(id: number): Uint8Array | undefined;
  /**
   * As `read`, but the result may lack the overflow pages, for walks that do not need large values.
   * The result is valid only until the next call of `readFirst` or `readBriefly`.
   */
  readFirst?(id: number): Uint8Array | undefined;
  /**
   * As `read`, but the result is valid only until the next call of `readFirst` or `readBriefly`.
   */
  readBriefly?(id: number): Uint8Array | undefined;
  /**
   * Bytes of a durable commit by their offset in the file, valid until the next call; undefined if
   * they cannot be had at once. They are not checked: the caller needs a checksum of its own.
   */
  readExactly?(offset: number, length: number): Uint8Array | undefined;
  /** A hint before `read`: the pages around this one will be read later, in a pass over the file. */
  expectAround?(id: number): void;
  /** The page has left the tree, so a cache should not keep it. */
  evict?(id: number): void;
}

/** What the pager and the buckets need of `Sweep`. */
interface FileSweep {
  readonly state: "new" | "begun" | "done";
  readonly kept: ReadonlyMap<number, Uint8Array>;
  read(root: number, take: PairListener): Slices<Iterable<number>>;
}

/** The size of the chunks in which memory for new keys and values is allocated. */
const CHUNK_BYTES = 256 * 1024;
/** Larger values get memory of their own, so that the rest of the chunk is not wasted. */
const LARGE_BYTES = CHUNK_BYTES / 4;
/**
 * The size of the blocks of memory from which a commit's pages are cut. Pages that are adjacent in
 * a block and in the file are written in one call.
 */
const SLAB_BYTES = 1024 * 1024;

/**
 * What all trees of a file share: the committed pages, and the memory and the freed pages of the
 * open transaction.
 */
export class Pager {
  readonly source: PageSource;
  readonly pageSize: number;
  readonly places: Places;
  readonly runs: Runs;
  /** Pages from this number on have no content yet. The file may be longer than that. */
  limit: number;
  /** Puts, deletes and new buckets since the last commit. */
  operations = 0;
  /** Length of all `sources` together. */
  sourceBytes = 0;
  /** Whether a commit is being made. Then nothing may be written. */
  isCommitting = false;
  /**
   * The memory to which rows refer: pages that were opened for change, and chunks with new values.
   */
  sources: Uint8Array[] = [];
  /** Pages that the open transaction replaces, as pairs: first page, length. */
  #freed: number[] = [];
  /** The result of `reserve`: the index of the source, and the position in it. */
  reservedSource = 0;
  reservedStart = 0;

  /** Memory for the pages of a commit, until the commit is durable. */
  readonly pageMemory = new Loan(SLAB_BYTES);

  readonly #pagesKept = new Loan(CHUNK_BYTES);

  /**
   * Counts calls of `readBriefly` and `readFirst`. Each such "brief read" invalidates the results
   * of the earlier ones.
   */
  briefReads = 0;
  /** Set while `Db.recoverFreePages` runs its `reading`. */
  sweep: FileSweep | undefined;

  /** The memory that `reserve` has taken in this transaction, and the chunk that it fills. */
  #borrowed: Uint8Array[] = [];
  #chunk: Uint8Array = EMPTY_BYTES;
  #used = 0;
  /** The index of the chunk in `sources`. */
  #chunkSource = 0;

  constructor(options: { source: PageSource; pageSize: number; limit: number }) {
    this.source = options.source;
    this.pageSize = options.pageSize;
    this.limit = options.limit;
    this.places = new Places(options.source, options.pageSize);
    this.runs = new Runs(options.pageSize);
  }

  /**
   * A branch or leaf page with its overflow. Throws PageMiss, or BoltError when the page is
   * damaged.
   */
  read(id: number): Uint8Array {
    this.checkReference(id);
    return this.sweep?.kept.get(id) ?? this.#checked(this.source.read(id), id);
  }

  /** As `read`, but the result is valid only until the next brief read. */
  readBriefly(id: number): Uint8Array {
    this.briefReads++;
    if (this.source.readBriefly === undefined) return this.read(id);
    this.checkReference(id);
    return this.sweep?.kept.get(id) ?? this.#checked(this.source.readBriefly(id), id);
  }

  #checked(page: Uint8Array | undefined, id: number): Uint8Array {
    if (page === undefined) throw new PageMiss(id);
    this.#checkHeader(page, id);
    if (page.length !== (1 + pageOverflow(page)) * this.pageSize) {
      throw damaged(page, `overflow ${pageOverflow(page)} does not fit ${page.length} bytes`);
    }
    if (PAGE_HEADER_BYTES + pageCount(page) * ELEMENT_BYTES > page.length) {
      throw damaged(page, `${pageCount(page)} elements do not fit the page`);
    }
    return page;
  }

  /** As `readBriefly`, but may return only the first page of a run. */
  readFirst(id: number): Uint8Array {
    this.briefReads++;
    if (this.source.readFirst === undefined) return this.read(id);
    this.checkReference(id);
    const page = this.source.readFirst(id);
    if (page === undefined) throw new PageMiss(id);
    this.#checkHeader(page, id);
    return page;
  }

  checkReference(id: number): void {
    if (id >= 2 && id < this.limit) return;
    throw new BoltError(
      `page ${id} at offset ${id * this.pageSize} is referred to, but pages end at ${this.limit}`,
    );
  }

  #checkHeader(page: Uint8Array, id: number): void {
    const offset = id * this.pageSize;
    if (page.length < this.pageSize) {
      throw new BoltError(`page ${id} at offset ${offset} is cut short: ${page.length} bytes`);
    }
    if (pageId(page) !== id) {
      throw new BoltError(`page ${id} at offset ${offset} says it is page ${pageId(page)}`);
    }
    const flags = pageFlags(page);
    if (flags !== LEAF_PAGE && flags !== BRANCH_PAGE) {
      throw new BoltError(
        `page ${id} at offset ${offset} is neither branch nor leaf: flags 0x${flags.toString(16)}`,
      );
    }
  }

  /** Adds memory to which rows can refer. Returns its index in `sources`. */
  addSource(bytes: Uint8Array): number {
    this.sourceBytes += bytes.length;
    return this.sources.push(bytes) - 1;
  }

  free(page: number, count: number): void {
    this.#freed.push(page, count);
    this.places.free(page);
  }

  /**
   * Reserves `length` bytes for a key and its value. The place is in `reservedSource` and
   * `reservedStart`.
   */
  reserve(length: number): void {
    if (length > LARGE_BYTES) {
      this.reservedSource = this.#addBuffer(length);
      this.reservedStart = 0;
      return;
    }
    if (this.#used + length > this.#chunk.length) {
      this.#chunkSource = this.#addBuffer(CHUNK_BYTES);
      this.#chunk = this.sources[this.#chunkSource]!;
      this.#used = 0;
    }
    this.reservedSource = this.#chunkSource;
    this.reservedStart = this.#used;
    this.#used += length;
  }

  /** A copy of a page, valid until the transaction ends. */
  keep(page: Uint8Array): Uint8Array {
    const copy = this.#pagesKept.alloc(page.length);
    copy.set(page);
    return copy;
  }

  #addBuffer(length: number): number {
    const buffer = spareMemory.take(length);
    this.#borrowed.push(buffer);
    return this.addSource(buffer);
  }

  /**
   * Ends the transaction, whose changes are pages now. Returns the pages that it replaced, as pairs
   * of first page and length.
   */
  finish(limit: number): number[] {
    const freed = this.#freed;
    for (let i = 0; i < freed.length; i += 2) {
      this.source.evict?.(freed[i]!);
      this.runs.remove(freed[i]!);
    }
    this.limit = limit;
    this.#freed = [];
    this.sources = [];
    this.sourceBytes = 0;
    this.operations = 0;
    for (const buffer of this.#borrowed) spareMemory.give(buffer);
    this.#borrowed = [];
    this.#pagesKept.end();
    this.#chunk = EMPTY_BYTES;
    return freed;
  }

  /** The file has the pages of the last commit, so their memory can be reused. */
  written(): void {
    this.pageMemory.end();
    this.places.unwritten.clear();
    // A brief read may have returned one of those pages, so invalidate its result.
    this.briefReads++;
  }
}
