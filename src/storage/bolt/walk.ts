import {
  bytesToText,
  compareBytes,
  inSlices,
  SliceBudget,
  type Slices,
} from "../../common/base/index.ts";
import { bucketRoot } from "./bucket.ts";
import { BoltError } from "./errors.ts";
import { bitOf, wordsFor } from "./freelist.ts";
import { keyOf, valueOf } from "./node.ts";
import {
  BUCKET_ELEMENT,
  childPage,
  damaged,
  elementFlags,
  isLeafPage,
  pageCount,
  pageId,
  pageOverflow,
} from "./page.ts";
import { type Pager } from "./pager.ts";
import { PAGE_COST, ROW_COST } from "./costs.ts";

/** A page to be visited, its bucket, and the bounds of its keys. */
interface Visit {
  readonly page: number;
  /** The name of the bucket; undefined in the tree of buckets. */
  readonly bucket: string | undefined;
  readonly low?: Uint8Array | undefined;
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
  readonly #pager: Pager;
  readonly #todo: Visit[];
  readonly #checksKeys: boolean;
  readonly #report: (problem: BoltError) => void;
  readonly #onPage: WalkOptions["onPage"];
  readonly #budget = new SliceBudget();
  /** The lengths in pages of the leaves that `noteLeaf` has seen, by their numbers; 0 for others. */
  #leafPages: Uint32Array | undefined;

  constructor(pager: Pager, options: WalkOptions) {
    this.#pager = pager;
    this.used = new Uint32Array(wordsFor(pager.limit));
    this.#todo = [{ page: options.root, bucket: undefined }];
    this.#checksKeys = options.checksKeys;
    this.#report = options.report;
    this.#onPage = options.onPage;
    this.mark(0, 2);
  }

  /** Notes a page that was read for another purpose. If it is a leaf, the walk need not read it. */
  noteLeaf(page: Uint8Array): void {
    if (!isLeafPage(page)) return;
    for (let i = 0; i < pageCount(page); i++) if (elementFlags(page, i) === BUCKET_ELEMENT) return;
    this.#leafPages ??= new Uint32Array(this.#pager.limit);
    this.#leafPages[pageId(page)] = 1 + pageOverflow(page);
    this.#onPage?.(page);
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
      const notedPages = visit.bucket === undefined ? 0 : (this.#leafPages?.[visit.page] ?? 0);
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
    if (this.#checksKeys) this.#checkKeys(page, visit);
    return isLeafPage(page) ? this.#visitLeaf(visit, page) : this.#visitBranch(visit, page);
  }

  #visitBranch(visit: Visit, page: Uint8Array): Visit[] {
    const count = pageCount(page);
    if (count === 0) throw damaged(page, "a branch without children");
    const below: Visit[] = [];
    for (let i = 0; i < count; i++) {
      const child = { page: childPage(page, i), bucket: visit.bucket };
      below.push(this.#checksKeys ? { ...child, ...this.#boundsOf(visit, page, i) } : child);
    }
    // The last page in the list is visited first: lower pages come before higher ones.
    return below.toReversed();
  }

  #boundsOf(visit: Visit, page: Uint8Array, i: number): Pick<Visit, "low" | "high"> {
    const high = i + 1 < pageCount(page) ? keyOf(this.#pager, page, i + 1) : visit.high;
    return { low: keyOf(this.#pager, page, i), high };
  }

  #visitLeaf(visit: Visit, page: Uint8Array): Visit[] {
    const below: Visit[] = [];
    for (let i = 0; i < pageCount(page); i++) {
      const isBucket = elementFlags(page, i) === BUCKET_ELEMENT;
      if (isBucket && visit.bucket !== undefined) {
        const where = JSON.stringify(visit.bucket);
        throw damaged(page, `a bucket within bucket ${where}: only one level is supported`);
      }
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
    if (typeof root === "number") below.push({ page: root, bucket });
    else if (this.#checksKeys) this.#checkKeys(root, { page: 0, bucket });
  }

  /** Checks that the keys ascend and lie within the bounds that the branch gives. */
  #checkKeys(page: Uint8Array, visit: Visit): void {
    let before = visit.low;
    for (let i = 0; i < pageCount(page); i++) {
      const key = keyOf(this.#pager, page, i);
      if (isLeafPage(page)) valueOf(this.#pager, page, i);
      const order = before === undefined ? 1 : compareBytes(key, before);
      if (key.length === 0) this.#report(damaged(page, `key ${i} is empty`));
      if (order < 0 && i === 0) this.#report(damaged(page, "its first key is below its branch's"));
      if (order <= 0 && i > 0) this.#report(damaged(page, `key ${i} is not above the one before`));
      if (visit.high !== undefined && compareBytes(key, visit.high) >= 0) {
        this.#report(damaged(page, `key ${i} is not below the next one of its branch`));
      }
      before = key;
    }
  }
}
