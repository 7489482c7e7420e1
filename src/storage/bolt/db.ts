import {
  allocBytes,
  assert,
  bytesToText,
  type PageMiss,
  retry,
  SliceBudget,
  type Slices,
  textToBytes,
} from "../../common/base/index.ts";
import { Bucket, EMPTY_BUCKET, FILL_PERCENT } from "./bucket.ts";
import { Check } from "./check/check.ts";
import type { PagesFilter } from "./checksums.ts";
import { PAGE_COST } from "./costs.ts";
import { Cursor } from "./cursor.ts";
import { BoltError } from "./errors.ts";
import { type Flaw, mendFlaw } from "./check/flaws.ts";
import { findFreePages } from "./free-pages.ts";
import { Freelist } from "./freelist.ts";
import { bothMetas, type Meta, META_PAGES, NO_FREELIST, readMeta, writeMeta } from "./meta.ts";
import { Node } from "./node.ts";
import { Pager, type PageSource } from "./pager.ts";
import { rebalance } from "./rebalance.ts";
import { Reclaimer } from "./space/reclaimer.ts";
import type { Space } from "./space/shrink.ts";
import { type Layout, type PageWrite, Spill } from "./spill.ts";
import { Tree } from "./tree.ts";

const BUCKETS_LAYOUT: Layout = { fillPercent: FILL_PERCENT, packing: "split" };
/**
 * For one commit, `mend` opens half as many pages as are free, up to this number, but at least
 * those of one flaw. Each commit reuses what the one before it has freed. So the pages that the
 * last put has freed are usually enough, and a member on a full disk still starts.
 */
const MENDED_PAGES_MAX = 256;

/**
 * The pages of a transaction. To make it durable: write the pages, sync, write the meta page, sync.
 */
export interface Commit {
  /** In ascending order, without overlaps. */
  readonly pages: readonly PageWrite[];
  readonly meta: PageWrite;
  /** The file must be at least so many pages long. */
  readonly sizeInPages: number;
  readonly txid: number;
}

/** Keeps the pages of a durable commit from being reused. */
export interface Pin {
  /** The commit's meta page. */
  readonly meta: Uint8Array;
  readonly sizeInPages: number;
  /** Checks what was read from the file itself, and blanks the free pages in it. */
  readonly filter: PagesFilter | undefined;
  release(): void;
}

/** The pages `[first, end)`. */
export interface PageRange {
  readonly first: number;
  readonly end: number;
}

/** The pages that neither the durable commit nor a pinned one has. Valid until the next commit. */
export interface UnusedPages {
  /** The meta page of the durable commit. */
  readonly meta: Uint8Array;
  has(page: number): boolean;
}

/**
 * A bbolt file as a state machine. The Db always has one open write transaction: reads see every
 * put and delete at once. `commit` turns the changes into pages, which the caller writes to the
 * file.
 */
export class Db {
  #pager: Pager;
  /** The tree of buckets: from names to headers. */
  #buckets: Tree;
  #handles = new Map<string, Bucket>();
  #freelist: Freelist | undefined;
  #reclaimer: Reclaimer | undefined;
  /**
   * The meta of the newest commit, durable or not. Undefined in a file that was never committed.
   */
  #meta: Meta | undefined;
  /** The newest durable commit. */
  #durable: { meta: Meta; page: Uint8Array } | undefined;
  /** The commit that is being written. */
  #inFlight: { meta: Meta; page: Uint8Array } | undefined;
  /** The sizes of pinned commits, in pages. */
  #pinnedSizes: number[] = [];
  /** The flaws that the file had when it was opened, and that `mend` has yet to take. */
  #flaws: Flaw[] = [];

  private constructor(options: { source: PageSource; pageSize: number; meta: Meta | undefined }) {
    const { source, pageSize, meta } = options;
    this.#pager = new Pager({ source, pageSize, limit: meta?.sizeInPages ?? META_PAGES });
    this.#buckets = new Tree(this.#pager, meta?.root ?? new Node({ isLeaf: true }));
    this.#meta = meta;
  }

  /**
   * Opens a file by its two meta pages. The newer valid one counts. Throws BoltError when neither
   * is valid, or when the file is shorter than its meta says.
   */
  static open(options: {
    source: PageSource;
    meta0: Uint8Array;
    meta1: Uint8Array;
    fileSizeBytes: number;
  }): Db {
    const { meta, page } = newerMeta(options.meta0, options.meta1);
    const sizeBytes = meta.sizeInPages * meta.pageSize;
    if (sizeBytes > options.fileSizeBytes) {
      throw new BoltError(
        `the file is cut short: it has ${options.fileSizeBytes} bytes of ${sizeBytes}`,
      );
    }
    const db = new Db({ source: options.source, pageSize: meta.pageSize, meta });
    db.#durable = { meta, page };
    return db;
  }

  /** An empty file. Its first commit writes the whole file, even without changes. */
  static create(options: { pageSize: number; source: PageSource }): Db {
    const db = new Db({ ...options, meta: undefined });
    db.#begin(new Freelist());
    db.#buckets.changed = true;
    return db;
  }

  /**
   * Finds the free pages of an opened file by walking its trees. Must run before the first commit.
   * `reading` runs first, and can share the walk by `Bucket.sweep`. So a start reads a large file
   * once. What it has read may be used only if this ends without an error, because the checksum of
   * the file is compared last.
   */
  *recoverFreePages(reading: Iterable<PageMiss | undefined> = []): Slices<void> {
    if (this.#freelist !== undefined) {
      yield* reading;
      return;
    }
    const { free, flaws } = yield* findFreePages(this.#pager, this.#meta!, reading);
    this.#flaws = flaws;
    this.#begin(new Freelist(free));
  }

  /** How many pages are left for `mend`, of those that `recoverFreePages` has found flawed. */
  get flawCount(): number {
    return this.#flaws.length;
  }

  /** Prepares the next commit to end some flaws. Keys and values stay as they are. */
  *mend(): Slices<void> {
    const pages = Math.min(this.freePages / 2, MENDED_PAGES_MAX);
    const bytesMax = this.pendingBytes + pages * this.pageSize;
    const budget = new SliceBudget();
    while (this.#flaws.length > 0 && this.pendingBytes <= bytesMax) {
      const { bucket, key } = this.#flaws.pop()!;
      const tree = (): Tree => (bucket === undefined ? this.#buckets : this.bucket(bucket).tree);
      yield* retry(() => mendFlaw(tree(), key));
      budget.spend(16 * PAGE_COST);
      if (budget.isSpent()) yield;
    }
  }

  /** Whether the newest commit has stored a checksum of its pages. */
  get hasChecksum(): boolean {
    return this.#meta?.checksum !== undefined;
  }

  #begin(freelist: Freelist): void {
    this.#freelist = freelist;
    this.#reclaimer = new Reclaimer(this.#pager, freelist);
  }

  /**
   * Replaces the content by that of `other`, which must not be used afterwards. Buckets and pins
   * from before keep the old content. A defragmentation goes on with the new one.
   */
  replaceWith(other: Db): void {
    assert(this.#inFlight === undefined, "no commit is on its way");
    assert(!this.#pager.isCommitting, "no commit is being made");
    this.#flaws = other.#flaws;
    this.#pager = other.#pager;
    this.#buckets = other.#buckets;
    this.#handles = other.#handles;
    this.#freelist = other.#freelist;
    if (this.isDefragmenting) other.defragment();
    this.#reclaimer = other.#reclaimer;
    this.#meta = other.#meta;
    this.#durable = other.#durable;
    this.#pinnedSizes = other.#pinnedSizes;
  }

  get pageSize(): number {
    return this.#pager.pageSize;
  }

  /** A bucket, created when missing. Its handle is valid until `replaceWith`. */
  bucket(name: string, options: { fillPercent?: number } = {}): Bucket {
    const bucket = this.#handles.get(name) ?? this.#openBucket(name);
    bucket.fillPercent = options.fillPercent ?? bucket.fillPercent;
    return bucket;
  }

  #openBucket(name: string): Bucket {
    const key = textToBytes(name);
    let value = this.#buckets.get(key);
    if (value === undefined) {
      assert(!this.#pager.isCommitting, "no bucket is made during a commit");
      this.#buckets.reserve(key, EMPTY_BUCKET.length, { isBucket: true }).set(EMPTY_BUCKET);
      value = EMPTY_BUCKET;
    }
    const bucket = new Bucket(this.#pager, key, value);
    this.#handles.set(name, bucket);
    return bucket;
  }

  /** In ascending order of their bytes. */
  bucketNames(): string[] {
    const names: string[] = [];
    const cursor = new Cursor(this.#buckets);
    for (let found = cursor.first(); found; found = cursor.next()) {
      names.push(bytesToText(cursor.key));
    }
    return names;
  }

  /** Puts, deletes and new buckets since the last commit. */
  get pendingOperations(): number {
    return this.#pager.operations;
  }

  /** Memory that pending changes take, and that the next commit will take. */
  get pendingBytes(): number {
    return this.#pager.sourceBytes;
  }

  /** The number of the newest commit; 0 before the first. */
  get txid(): number {
    return this.#meta?.txid ?? 0;
  }

  /** The size of the database in pages, as of the newest commit. The file may be longer. */
  get sizeInPages(): number {
    return this.#pager.limit;
  }

  /**
   * How many pages of the file may still be read: the largest size among the newest commit, the
   * newest durable one and the pinned ones. The file may be cut to this length, which bbolt never
   * does. That is safe:
   *
   * 1. A commit lowers the size only over free pages, so all its own pages lie below its size.
   * 2. A crash leaves the newest durable commit or the newest one. A snapshot reads a pinned one.
   * 3. The older meta page may reach beyond the file. It counts only if the newer one is damaged,
   *    and `open` then refuses the file.
   */
  get readInPages(): number {
    return Math.max(this.#pager.limit, this.#durable?.meta.sizeInPages ?? 0, ...this.#pinnedSizes);
  }

  /** Pages that can be reused now. */
  get freePages(): number {
    return this.#freelist?.count ?? 0;
  }

  /** The most of them that lie side by side. */
  get longestFreeRun(): number {
    return this.#freelist?.longest ?? 0;
  }

  /** Pages that were replaced, and wait for a durable commit or for the end of a pin. */
  get waitingPages(): number {
    return this.#freelist?.waitingCount ?? 0;
  }

  /**
   * About how many bytes a defragmentation would leave, as of the newest commit. It frees the pages
   * that are not in use, and repacks sparse leaves.
   */
  get inUseBytes(): number {
    return (this.sizeInPages - (this.#reclaimer?.reclaimablePages ?? 0)) * this.pageSize;
  }

  /** Whether `shrink` and a commit can make the file smaller. Several rounds may be needed. */
  canShrink(space: Space = "ample"): boolean {
    return this.#reclaimer?.isDue(space) ?? false;
  }

  /** Whether `shrink` would turn sparse leaves into free pages, which writes can use at once. */
  canRepack(space: Space): boolean {
    return this.#reclaimer?.wantsRepacking(space) ?? false;
  }

  /**
   * Prepares the next commit to write about `pagesMax` pages more, by which the file gets smaller.
   * Unless a defragmentation is under way, it begins only work that frees much.
   */
  *shrink(pagesMax: number, space: Space = "ample"): Slices<void> {
    assert(!this.#pager.isCommitting, "nothing is moved during a commit");
    const trees = [...this.#handles.values()].map((bucket) => bucket.tree);
    yield* this.#reclaimer!.run([this.#buckets, ...trees], pagesMax, space);
  }

  /**
   * Starts a defragmentation, which makes the file as small as it can be. The caller has to call
   * `shrink` and commit until `isDefragmenting` is false. It pauses while a commit is pinned.
   */
  defragment(): void {
    assert(this.#reclaimer !== undefined, "free pages are recovered");
    this.#reclaimer.defragment();
  }

  get isDefragmenting(): boolean {
    return this.#reclaimer?.isDefragmenting ?? false;
  }

  /**
   * Turns all changes into pages. Reads are allowed between the slices, writes are not. The caller
   * must give the result to the page source before the next read. Results in undefined if nothing
   * has changed and no free pages are to be cut off the end.
   */
  *commit(): Slices<Commit | undefined> {
    assert(this.#inFlight === undefined, "one commit at a time is on its way");
    assert(!this.#pager.isCommitting, "one commit at a time is made");
    this.#pager.isCommitting = true;
    try {
      return yield* this.#makeCommit();
    } finally {
      this.#pager.isCommitting = false;
    }
  }

  *#makeCommit(): Slices<Commit | undefined> {
    const budget = new SliceBudget();
    const freelist = this.#freelist;
    assert(freelist !== undefined, "free pages are recovered before the first commit");
    const changed = [...this.#handles.values()].filter((bucket) => bucket.tree.changed);
    const spill = new Spill(this.#pager, freelist, budget);
    if (changed.length === 0 && !this.#buckets.changed) {
      const isOwnCommit = this.#meta !== undefined && this.#reclaimer!.wantsTrim;
      return isOwnCommit ? this.#finish(spill, this.#meta!.root, freelist) : undefined;
    }
    yield* this.#prepare(changed, budget);
    const roots: (number | Uint8Array)[] = [];
    for (const bucket of changed) roots.push(yield* bucket.spill(spill, this.#buckets));
    const top = this.#buckets.root;
    const root = top instanceof Node ? yield* spill.tree(top, BUCKETS_LAYOUT) : top;
    assert(typeof root === "number", "the tree of buckets is never inline");
    changed.forEach((bucket, i) => bucket.tree.committed(roots[i]!));
    this.#buckets.committed(root);
    return this.#finish(spill, root, freelist);
  }

  /** The part of a commit that reads pages. After it, no page can be missing. */
  *#prepare(changed: readonly Bucket[], budget: SliceBudget): Slices<void> {
    // No bucket is ever deleted, but repacking merges the leaves of this tree, too.
    yield* rebalance(this.#buckets, FILL_PERCENT, budget);
    for (const bucket of changed) {
      yield* rebalance(bucket.tree, bucket.fillPercent, budget);
      yield* retry(() => this.#buckets.open(bucket.name));
    }
  }

  #finish(spill: Spill, root: number, freelist: Freelist): Commit {
    const sizeInPages = freelist.trim(spill.limit);
    this.#reclaimer!.committed();
    const freed = this.#pager.finish(sizeInPages);
    const meta: Meta = {
      pageSize: this.pageSize,
      root,
      freelist: NO_FREELIST,
      sizeInPages,
      // A new file gets two metas: this transaction's, and one with the number before it.
      txid: (this.#meta?.txid ?? 1) + 1,
      checksum: this.#pager.source.checksums?.finish(freed),
    };
    freelist.wait(meta.txid, freed);
    const write = this.#meta === undefined ? { page: 0, bytes: bothMetas(meta) } : oneMeta(meta);
    this.#meta = meta;
    this.#inFlight = { meta, page: write.bytes.subarray(0, this.pageSize) };
    const pages = spill.pages.toSorted((a, b) => a.page - b.page);
    return { pages, meta: write, sizeInPages: meta.sizeInPages, txid: meta.txid };
  }

  /** The caller reports that a commit is durable: the pages that it replaced can be reused. */
  committed(txid: number): void {
    assert(this.#inFlight?.meta.txid === txid, `transaction ${txid} was on its way`);
    this.#durable = this.#inFlight;
    this.#inFlight = undefined;
    this.#pager.written();
    this.#pager.source.checksums?.committed(this.#durable.meta.sizeInPages);
    this.#freelist!.durable(txid);
  }

  /** Protects the pages of the newest durable commit until the pin is released. */
  pin(): Pin {
    assert(this.#durable !== undefined, "a commit is durable");
    const { meta, page } = this.#durable;
    const freelist = this.#freelist;
    assert(freelist !== undefined, "free pages are recovered");
    const { txid, sizeInPages } = meta;
    freelist.pin(txid);
    const pinnedSizes = this.#pinnedSizes;
    pinnedSizes.push(sizeInPages);
    let isHeld = true;
    const release = () => {
      if (!isHeld) return;
      isHeld = false;
      freelist.unpin(txid);
      pinnedSizes.splice(pinnedSizes.indexOf(sizeInPages), 1);
    };
    const filter = this.#pager.source.checksums?.pinnedFilter();
    return { meta: page, sizeInPages, filter, release };
  }

  /** How many pins are held. */
  get pins(): number {
    return this.#pinnedSizes.length;
  }

  /** Whether a commit before this one is pinned. */
  isPinnedBefore(txid: number): boolean {
    return this.#freelist?.isPinnedBefore(txid) ?? false;
  }

  /** All pages beyond the size are unused, since a commit lowers it only over free pages. */
  unused(): UnusedPages {
    assert(this.#inFlight === undefined, "no commit is on its way");
    const [freelist, { meta, page }] = [this.#freelist!, this.#durable!];
    return { meta: page, has: (id) => id >= meta.sizeInPages || freelist.has(id) };
  }

  /**
   * Returns a check of the newest commit, which the caller must `run`. No commit may be made while
   * the check runs.
   */
  check(): Check {
    assert(this.#meta !== undefined, "something was committed");
    return new Check(this.#pager, this.#meta);
  }
}

function newerMeta(page0: Uint8Array, page1: Uint8Array): { meta: Meta; page: Uint8Array } {
  const [meta0, meta1] = [readMeta(page0), readMeta(page1)];
  if (typeof meta0 === "string") {
    if (typeof meta1 !== "string") return { meta: meta1, page: page1 };
    throw new BoltError(`no valid meta page: page 0: ${meta0}; page 1: ${meta1}`);
  }
  if (typeof meta1 === "string" || meta0.txid > meta1.txid) return { meta: meta0, page: page0 };
  return { meta: meta1, page: page1 };
}

function oneMeta(meta: Meta): PageWrite {
  const bytes = allocBytes(meta.pageSize);
  const id = meta.txid % 2 === 0 ? 0 : 1;
  writeMeta(bytes, id, meta);
  return { page: id, bytes };
}
