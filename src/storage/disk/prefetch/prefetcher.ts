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
    for await (const leaf of this.#pages(await this.#leavesBelow(meta.root))) {
      for (const root of bucketRootPages(leaf)) {
        this.#layout.addBucket(await this.#leavesBelow(root));
      }
    }
  }

  /** Reads the file once, in large blocks, in the order in which its leaves first need them. */
  readAll(): Promise<void> {
    return this.#reads.load(this.#newBlocksOf(this.#layout.leaves()));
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
  async #leavesBelow(root: number): Promise<number[]> {
    this.#layout.add(root);
    let level = [root];
    while (level.length > 0 && !isLeafPage(await this.#reads.page(level[0]!))) {
      const below: number[] = [];
      for await (const branch of this.#pages(level)) {
        for (const child of childPages(branch)) {
          this.#layout.add(child);
          below.push(child);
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
      // With small values, a read for each branch would cost as much as the whole file does.
      await this.#reads.load(this.fits ? this.#newBlocksOf(some) : spansOf(some, pageSize));
      for (const page of some) yield this.#reads.page(page);
    }
  }

  *#newBlocksOf(pages: Iterable<number>): Generator<Span> {
    for (const page of pages) {
      if (this.#isStopped) return;
      const block = Math.floor((page * this.#file.pageSize) / BLOCK_BYTES);
      if (this.#loaded.has(block)) continue;
      this.#loaded.add(block);
      yield { offset: block * BLOCK_BYTES, length: BLOCK_BYTES };
    }
  }
}
