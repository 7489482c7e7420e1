import { bucketRootPages, childPages, type Db, isLeafPage } from "../../bolt/index.ts";
import type { PageFile } from "../page-file.ts";
import { Layout, WINDOW_BLOCK_BYTES } from "./layout.ts";
import { RawReads, type Span, spansOf } from "./raw-reads.ts";

/** Smaller blocks take more requests, and larger ones keep the work waiting for its first leaves. */
const BLOCK_BYTES = 512 * 1024;
/** So many branches are loaded together. Even a small cache keeps them until they are parsed. */
const BRANCHES_AT_ONCE = 256;
/** A window's share of the room in the cache. The system reads ahead, too, and the index grows. */
const WINDOW_SHARE = 1 / 2;

export interface PrefetchLimits {
  /** How many reads may run at the same time. */
  readonly threads: number;
  /** About how many bytes the system's cache can hold for this process now. */
  readonly roomBytes: () => number;
}

/** The pages of one level of a tree, and the blocks in which they begin, in the order of the keys. */
interface Level {
  readonly pages: number[];
  readonly blocks: Set<number>;
}

/**
 * Brings the pages of a commit into the system's cache. `readLayout` comes first, and no two calls
 * may overlap. Each rejects at damage, and if a read fails or hangs.
 */
export class Prefetcher {
  /** Whether the system's cache seems to have room for the whole file. */
  readonly fits: boolean;
  readonly #file: PageFile;
  readonly #txid: number;
  readonly #limits: PrefetchLimits;
  readonly #reads: RawReads;
  readonly #layout: Layout;
  /** The blocks that were read of a file that fits. */
  readonly #loaded = new Set<number>();
  /** The blocks of each bucket's leaves. */
  readonly #buckets: number[][] = [];
  #isStopped = false;

  constructor(file: PageFile, db: Db, limits: PrefetchLimits) {
    this.#file = file;
    this.#txid = db.txid;
    this.#limits = limits;
    this.#reads = new RawReads(file, limits.threads);
    this.#layout = new Layout(db);
    this.fits = db.sizeInPages * db.pageSize <= limits.roomBytes();
  }

  async readLayout(): Promise<void> {
    const metas = (await this.#file.readMetas()).filter((meta) => typeof meta !== "string");
    const meta = metas.find(({ txid }) => txid === this.#txid);
    if (meta === undefined) throw new Error("another process writes to the file");
    const top = await this.#leavesBelow(meta.root);
    for await (const leaf of this.#pages(top.pages)) {
      for (const root of bucketRootPages(leaf)) {
        const { pages, blocks } = await this.#leavesBelow(root);
        this.#layout.addBucket(pages);
        this.#buckets.push([...blocks]);
      }
    }
  }

  /** Reads the file once, in large blocks, in the order in which its leaves first need them. */
  readAll(): Promise<void> {
    // A start reads the records after most of the smaller buckets.
    const blocks = this.#buckets.toSorted((a, b) => a.length - b.length).flat();
    return this.#reads.load(this.#unread(blocks));
  }

  /** Reads the leaves that come next, for work that has reached `page`. */
  readWindow(page: number): Promise<void> {
    const blocks = this.#layout.takeWindow(page, WINDOW_SHARE * this.#limits.roomBytes());
    return this.#reads.load(spansOf(blocks, WINDOW_BLOCK_BYTES));
  }

  /** `readAll` begins no further read. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Reads a tree level by level. All its leaves have one depth, so only the first is read. */
  async #leavesBelow(root: number): Promise<Level> {
    this.#layout.add(root);
    let level: Level = { pages: [root], blocks: new Set() };
    while (level.pages.length > 0 && !isLeafPage(await this.#reads.page(level.pages[0]!))) {
      const below: Level = { pages: [], blocks: new Set() };
      for await (const branch of this.#pages(level.pages)) {
        for (const child of childPages(branch)) {
          this.#layout.add(child);
          below.pages.push(child);
          below.blocks.add(this.#blockOf(child));
        }
      }
      level = below;
    }
    return level;
  }

  /** Yields the bytes of each page, which are valid until the next read. */
  async *#pages(pages: readonly number[]): AsyncGenerator<Uint8Array> {
    const { pageSize } = this.#file;
    for (let at = 0; at < pages.length; at += BRANCHES_AT_ONCE) {
      const some = pages.slice(at, at + BRANCHES_AT_ONCE);
      const blocks = some.map((page) => this.#blockOf(page));
      // With small values, a read for each branch would cost as much as the whole file does.
      await this.#reads.load(this.fits ? this.#unread(blocks) : spansOf(some, pageSize));
      for (const page of some) yield this.#reads.page(page);
    }
  }

  #blockOf(page: number): number {
    return Math.floor((page * this.#file.pageSize) / BLOCK_BYTES);
  }

  *#unread(blocks: readonly number[]): Generator<Span> {
    for (const block of blocks) {
      if (this.#isStopped) return;
      if (this.#loaded.has(block)) continue;
      this.#loaded.add(block);
      yield { offset: block * BLOCK_BYTES, length: BLOCK_BYTES };
    }
  }
}
