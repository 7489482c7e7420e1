import {
  bytesToText,
  compareRegions,
  crc32c,
  EMPTY_BYTES,
  inSlices,
  SliceBudget,
  type Slices,
} from "../../../common/base/index.ts";
import { bucketRoot } from "../bucket.ts";
import { BoltError } from "../errors.ts";
import { type Flaw, flawOf, type PagePosition, readableKey } from "./flaws.ts";
import { bitOf, wordsFor } from "../freelist.ts";
import { keyOf, valueOf } from "../node.ts";
import {
  BUCKET_ELEMENT,
  childPage,
  damaged,
  elementFlags,
  isLeafPage,
  keyBytes,
  keyStart,
  pageCount,
  pageId,
  pageOverflow,
  valueBytes,
} from "../page.ts";
import { type Pager } from "../pager.ts";
import { PAGE_COST, ROW_COST } from "../costs.ts";

/** A page to be visited. */
interface Visit extends PagePosition {
  /** 0 for a root. */
  readonly depth: number;
  /** All keys of the page must be below this one. */
  readonly high?: Uint8Array | undefined;
}

interface WalkOptions {
  readonly root: number;
  readonly checksKeys: boolean;
  /** Called for each problem. When it throws, the walk ends. */
  readonly report: (problem: BoltError) => void;
  /** Called at least once for each leaf and branch, with bytes that are valid during the call. */
  readonly onPage?: (page: Uint8Array) => void;
}

/**
 * Visits every page of every tree once, and so learns which pages are in use. A page that is
 * referred to twice is not entered again, so the walk ends on any file.
 */
export class Walk {
  /** A set bit is a page in use. */
  readonly used: Uint32Array;
  /** The number of set bits. */
  usedPages = 0;
  /** At most one for each page. */
  readonly flaws: Flaw[] = [];
  readonly #pager: Pager;
  readonly #todo: Visit[];
  readonly #checksKeys: boolean;
  readonly #report: (problem: BoltError) => void;
  readonly #onPage: WalkOptions["onPage"];
  readonly #budget = new SliceBudget();
  /**
   * The leaves that `noteLeaf` has seen, by their numbers: the length in pages, which is 0 for all
   * others, and the CRC32C of the first key. The keys themselves would take too much memory.
   */
  #noted: { readonly pages: Uint32Array; readonly keyCrcs: Uint32Array } | undefined;
  /** The depth of the first leaf of each tree. */
  readonly #leafDepths = new Map<Visit["bucket"], number>();

  constructor(pager: Pager, options: WalkOptions) {
    this.#pager = pager;
    this.used = new Uint32Array(wordsFor(pager.limit));
    this.#todo = [{ page: options.root, bucket: undefined, depth: 0 }];
    this.#checksKeys = options.checksKeys;
    this.#report = options.report;
    this.#onPage = options.onPage;
    this.mark(0, 2);
  }

  /** Notes a page that was read for another purpose. If it is a leaf, the walk need not read it. */
  noteLeaf(page: Uint8Array): void {
    if (!isLeafPage(page) || pageCount(page) === 0) return;
    for (let i = 0; i < pageCount(page); i++) if (elementFlags(page, i) === BUCKET_ELEMENT) return;
    const { limit } = this.#pager;
    this.#noted ??= { pages: new Uint32Array(limit), keyCrcs: new Uint32Array(limit) };
    this.#noted.keyCrcs[pageId(page)] = crc32c(0, keyOf(this.#pager, page, 0));
    this.#noted.pages[pageId(page)] = 1 + pageOverflow(page);
    this.#onPage?.(page);
  }

  /** The length of a noted leaf that begins with the key in its branch; 0 if it must be read. */
  #notedPages({ page, bucket, low }: Visit): number {
    if (bucket === undefined || this.#noted === undefined) return 0;
    if (low !== undefined && this.#noted.keyCrcs[page] !== crc32c(0, low)) return 0;
    return this.#noted.pages[page] ?? 0;
  }

  run(): Slices<void> {
    return inSlices(() => this.#visitSome());
  }

  /** Visits pages for one slice. Returns true when all pages are visited. */
  #visitSome(): boolean {
    while (!this.#budget.isSpent()) {
      const visit = this.#todo.at(-1);
      if (visit === undefined) return true;
      let below: Visit[] = [];
      let cost = PAGE_COST;
      const notedPages = this.#notedPages(visit);
      try {
        if (notedPages > 0) this.mark(visit.page, notedPages);
        else {
          const page = this.#read(visit);
          if (this.mark(visit.page, 1 + pageOverflow(page))) below = this.#visit(visit, page);
          cost += pageCount(page) * ROW_COST + page.length / 2;
        }
      } catch (error) {
        if (!(error instanceof BoltError)) throw error;
        this.#report(error);
      }
      this.#todo.pop();
      this.#todo.push(...below);
      this.#budget.spend(cost);
    }
    return false;
  }

  /**
   * Marks a run of pages as used, and returns true. If the run reaches beyond the file, or one of
   * its pages is marked already, reports a problem and returns false.
   */
  mark(first: number, pages: number): boolean {
    if (first + pages > this.#pager.limit) {
      this.#report(new BoltError(`page ${first} with ${pages - 1} more reaches beyond the file`));
      return false;
    }
    for (let page = first; page < first + pages; page++) {
      if (bitOf(this.used, page)) {
        const offset = page * this.#pager.pageSize;
        this.#report(new BoltError(`page ${page} at offset ${offset} is referred to twice`));
        return false;
      }
      this.used[page >>> 5]! |= 1 << (page & 31);
      this.usedPages++;
    }
    return true;
  }

  /** Reads the whole page, so that its checksums become known. Leaves stay out of the cache. */
  #read({ page: id, bucket }: Visit): Uint8Array {
    if (this.#checksKeys || bucket === undefined) return this.#pager.read(id);
    const page = this.#pager.readBriefly(id);
    return isLeafPage(page) ? page : this.#pager.read(id);
  }

  #visit(visit: Visit, page: Uint8Array): Visit[] {
    this.#onPage?.(page);
    this.#check(page, visit);
    return isLeafPage(page) ? this.#visitLeaf(visit, page) : this.#visitBranch(visit, page);
  }

  #visitBranch(visit: Visit, page: Uint8Array): Visit[] {
    const count = pageCount(page);
    if (count === 0) throw damaged(page, "a branch without children");
    const below: Visit[] = [];
    const { bucket, depth } = visit;
    // The last page in the list is visited first: lower pages come before higher ones.
    for (let i = count - 1; i >= 0; i--) {
      const low = readableKey(this.#pager, page, i);
      const high = below.at(-1)?.low ?? visit.high;
      below.push({ page: childPage(page, i), bucket, depth: depth + 1, low, high });
    }
    return below;
  }

  #visitLeaf(visit: Visit, page: Uint8Array): Visit[] {
    const below: Visit[] = [];
    for (let i = 0; i < pageCount(page); i++) {
      const isBucket = elementFlags(page, i) === BUCKET_ELEMENT;
      if (isBucket && visit.bucket !== undefined) throw nestedBucket(page, visit.bucket);
      if (!isBucket && visit.bucket === undefined) {
        throw damaged(page, `element ${i} in the tree of buckets is not a bucket`);
      }
      if (isBucket) this.#visitBucket(page, i, below);
    }
    return below.toReversed();
  }

  #visitBucket(page: Uint8Array, index: number, below: Visit[]): void {
    const name = keyOf(this.#pager, page, index);
    const root = bucketRoot(name, valueOf(this.#pager, page, index));
    const bucket = bytesToText(name);
    if (typeof root === "number") below.push({ page: root, bucket, depth: 0 });
    else this.#check(root, { page: 0, bucket, depth: 0 });
  }

  #check(page: Uint8Array, visit: Visit): void {
    const flaw = flawOf(this.#pager, page, visit);
    if (flaw !== undefined) this.flaws.push(flaw);
    if (!this.#checksKeys) return;
    this.#checkKeys(page, visit);
    if (isLeafPage(page) && pageCount(page) > 0) this.#checkLeaf(page, visit);
  }

  #checkLeaf(page: Uint8Array, { bucket, depth }: Visit): void {
    const first = this.#leafDepths.get(bucket) ?? depth;
    this.#leafDepths.set(bucket, first);
    if (depth !== first) this.#report(damaged(page, `a leaf at depth ${depth}, not ${first}`));
    for (let i = 0; bucket !== undefined && i < pageCount(page); i++) {
      if ((elementFlags(page, i) & BUCKET_ELEMENT) !== 0) throw nestedBucket(page, bucket);
    }
  }

  /** Checks that the keys ascend and lie within the bounds that the branch gives. */
  #checkKeys(page: Uint8Array, { low = EMPTY_BYTES, high }: Visit): void {
    let [before, from, to] = [low, 0, low.length];
    for (let i = 0; i < pageCount(page); i++) {
      const start = keyStart(page, i);
      const end = start + keyBytes(page, i);
      if (isLeafPage(page)) valueBytes(page, i);
      const order = compareRegions(page, start, end, before, from, to);
      if (end === start) this.#report(damaged(page, `key ${i} is empty`));
      if (order < 0 && i === 0) this.#report(damaged(page, "its first key is below its branch's"));
      if (order <= 0 && i > 0) this.#report(damaged(page, `key ${i} is not above the one before`));
      if (high !== undefined && compareRegions(page, start, end, high, 0, high.length) >= 0) {
        this.#report(damaged(page, `key ${i} is not below the next one of its branch`));
      }
      before = page;
      from = start;
      to = end;
    }
  }
}

function nestedBucket(page: Uint8Array, bucket: string): BoltError {
  const where = JSON.stringify(bucket);
  return damaged(page, `a bucket within bucket ${where}: only one level is supported`);
}
