import {
  bytesToText,
  compareRegions,
  EMPTY_BYTES,
  inSlices,
  SliceBudget,
  type Slices,
} from "../../../common/base/index.ts";
import { bucketRoot } from "../bucket.ts";
import { BoltError } from "../errors.ts";
import { type Flaw, flawOf } from "./flaws.ts";
import { PageQueue, type Visit } from "./page-queue.ts";
import { bitOf, wordsFor } from "../freelist.ts";
import { keyOf, valueOf } from "../node.ts";
import {
  BUCKET_ELEMENT,
  damaged,
  elementFlags,
  isLeafPage,
  keyBytes,
  keyStart,
  pageCount,
  pageOverflow,
  valueBytes,
} from "../page.ts";
import { type Pager } from "../pager.ts";
import { PAGE_COST, ROW_COST } from "../costs.ts";

interface WalkOptions {
  readonly root: number;
  readonly checksKeys: boolean;
  /** Called for each problem, with the page that is being visited. When it throws, the walk ends. */
  readonly report: (problem: BoltError, visit: Visit | undefined) => void;
  /** Called once for each leaf and branch, with bytes that are valid during the call. */
  readonly onPage?: (page: Uint8Array, visit: Visit) => void;
}

/**
 * Visits every page of every tree once, in the order of `PageQueue`, and so learns which pages are
 * in use. A page that is referred to twice is not entered again, so the walk ends on any file.
 */
export class Walk {
  /** A set bit is a page in use. */
  readonly used: Uint32Array;
  /** The number of set bits. */
  usedPages = 0;
  /** `onPage` charges its own work to this. */
  readonly budget = new SliceBudget();
  readonly #pager: Pager;
  readonly #queue: PageQueue;
  readonly #checksKeys: boolean;
  readonly #report: (problem: BoltError) => void;
  readonly #onPage: WalkOptions["onPage"];
  /** It outlasts a PageMiss. */
  #visiting: Visit | undefined;
  /** By the parents of the flawed pages. */
  readonly #flaws = new Map<Visit["parent"], Flaw[]>();
  /** The depth of the first leaf with keys in each tree. */
  readonly #leafDepths = new Map<Visit["bucket"], number>();

  constructor(pager: Pager, { root, checksKeys, report, onPage }: WalkOptions) {
    this.#pager = pager;
    this.used = new Uint32Array(wordsFor(pager.limit));
    this.#queue = new PageQueue(pager);
    this.#checksKeys = checksKeys;
    this.#report = (problem) => report(problem, this.#visiting);
    this.#onPage = onPage;
    this.#queue.addRoot(rootVisit(root, undefined, undefined, 0));
    this.mark(0, 2);
  }

  /** At most one for each page. Those below one branch are adjacent, for one commit to mend them. */
  get flaws(): Flaw[] {
    return [...this.#flaws.values()].flat();
  }

  /** See `PageQueue.leavesOf`. */
  leavesOf(root: number): Iterable<number> {
    return this.#queue.leavesOf(root);
  }

  run(): Slices<void> {
    return inSlices(() => this.#visitSome());
  }

  /** Visits pages for one slice. Returns true when all pages are visited. */
  #visitSome(): boolean {
    while (!this.budget.isSpent()) {
      const visit = (this.#visiting ??= this.#queue.take());
      if (visit === undefined) return true;
      this.budget.spend(PAGE_COST);
      try {
        const page = this.#read(visit);
        if (this.mark(visit.page, 1 + pageOverflow(page))) this.#visit(visit, page);
        this.budget.spend(pageCount(page) * ROW_COST + page.length / 2);
      } catch (error) {
        if (!(error instanceof BoltError)) throw error;
        this.#report(error);
      }
      this.#visiting = undefined;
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
  #read(visit: Visit): Uint8Array {
    if (!this.#queue.expectsLeaf(visit, visit.depth)) {
      this.#pager.source.expectAround?.(visit.page);
      return this.#pager.read(visit.page);
    }
    const page = this.#pager.readBriefly(visit.page);
    return isLeafPage(page) ? page : this.#pager.read(visit.page);
  }

  #visit(visit: Visit, page: Uint8Array): void {
    this.#check(page, visit);
    if (isLeafPage(page)) this.#visitLeaf(visit, page);
    else if (pageCount(page) > 0) this.#queue.addBranch(visit, page);
    else throw damaged(page, "a branch without children");
    this.#onPage?.(page, visit);
  }

  #visitLeaf(visit: Visit, page: Uint8Array): void {
    this.#queue.noteLeaf(visit);
    const roots: Visit[] = [];
    for (let i = 0; i < pageCount(page); i++) {
      const isBucket = elementFlags(page, i) === BUCKET_ELEMENT;
      if (isBucket && visit.bucket !== undefined) throw nestedBucket(page, visit.bucket);
      if (!isBucket && visit.bucket === undefined) {
        throw damaged(page, `element ${i} in the tree of buckets is not a bucket`);
      }
      if (isBucket) this.#visitBucket(visit, page, i, roots);
    }
    for (const root of roots.toReversed()) this.#queue.addRoot(root);
  }

  #visitBucket(parent: Visit, page: Uint8Array, index: number, roots: Visit[]): void {
    const name = keyOf(this.#pager, page, index);
    const root = bucketRoot(name, valueOf(this.#pager, page, index));
    const bucket = bytesToText(name);
    if (typeof root === "number") roots.push(rootVisit(root, bucket, parent, index));
    else this.#check(root, rootVisit(0, bucket, parent, index));
  }

  #check(page: Uint8Array, visit: Visit): void {
    const flaw = flawOf(this.#pager, page, visit);
    if (flaw !== undefined) {
      if (!this.#flaws.has(visit.parent)) this.#flaws.set(visit.parent, []);
      this.#flaws.get(visit.parent)!.push(flaw);
    }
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

function rootVisit(
  page: number,
  bucket: string | undefined,
  parent: Visit | undefined,
  index: number,
): Visit {
  return { page, bucket, root: page, depth: 0, low: undefined, high: undefined, parent, index };
}

function nestedBucket(page: Uint8Array, bucket: string): BoltError {
  const where = JSON.stringify(bucket);
  return damaged(page, `a bucket within bucket ${where}: only one level is supported`);
}
