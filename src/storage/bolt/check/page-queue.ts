import { bitOf, wordsFor } from "../freelist.ts";
import { childPage, pageCount } from "../page.ts";
import { type Pager } from "../pager.ts";
import { DEPTH_MAX, tooDeep } from "../tree.ts";
import { type PagePosition, readableKey } from "./flaws.ts";

/** A page to be visited. */
export interface Visit extends PagePosition {
  /** The root page of the page's tree. */
  readonly root: number;
  /** 0 for a root. */
  readonly depth: number;
  /** All keys of the page must be below this one. */
  readonly high?: Uint8Array | undefined;
  /** The page that refers to this one, and the index of the element that does. */
  readonly parent: Visit | undefined;
  readonly index: number;
}

interface Branch {
  readonly visit: Visit;
  readonly bytes: Uint8Array;
}

/**
 * The pages that a walk has yet to visit, in an order that takes few requests to a disk. After
 * updates and compactions, the order of the keys would lead all over the file for each leaf.
 *
 * 1. The path from each root to its first leaf, which shows the depth of the tree's leaves.
 * 2. The other branches, in about one ascending pass for each level.
 * 3. The leaves of all buckets together, in one ascending pass.
 *
 * The depth only decides the order. If a page of step 3 is a branch, as in a tree with leaves at
 * different depths, its children are added, and those at lower positions take a further pass.
 *
 * The queue takes 6 bytes for each page of the file, and holds the bytes of all branches, which are
 * about a hundredth of a file with small values.
 */
export class PageQueue {
  readonly #pager: Pager;
  /** The branches that were visited, by their pages. */
  readonly #branches = new Map<number, Branch>();
  /** The depth of the first leaf of each tree, by its root. */
  readonly #leafDepths = new Map<number, number>();
  /** Roots and first children. The last in the list is visited first. */
  readonly #paths: Visit[] = [];
  /** The branches on those paths. Their other children wait until the leaves' depth is known. */
  readonly #waiting: Branch[] = [];
  readonly #upper: AscendingPages;
  readonly #leaves: AscendingPages;
  /** For each page that was added to those sets, its branch and its index there. 0 for others. */
  readonly #parents: Uint32Array;
  readonly #indexes: Uint16Array;
  /** Second references to a page, and those beyond the file. Their visits report the damage. */
  readonly #invalid: Visit[] = [];

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#upper = new AscendingPages(pager.limit);
    this.#leaves = new AscendingPages(pager.limit);
    this.#parents = new Uint32Array(pager.limit);
    this.#indexes = new Uint16Array(pager.limit);
  }

  addRoot(visit: Visit): void {
    this.#paths.push(visit);
  }

  /** Adds the children of a branch that has some. Its bytes must never change. */
  addBranch(visit: Visit, bytes: Uint8Array): void {
    const branch = { visit, bytes };
    this.#branches.set(visit.page, branch);
    if (this.#leafDepths.has(visit.root)) return this.#addChildren(branch, 0);
    this.#paths.push(this.#child(branch, 0));
    this.#waiting.push(branch);
  }

  noteLeaf({ root, depth }: Visit): void {
    if (!this.#leafDepths.has(root)) this.#leafDepths.set(root, depth);
  }

  /** Whether a page at this depth is expected to be a leaf with a bucket's keys and values. */
  expectsLeaf({ bucket, root }: Visit, depth: number): boolean {
    return bucket !== undefined && depth >= (this.#leafDepths.get(root) ?? DEPTH_MAX);
  }

  take(): Visit | undefined {
    if (this.#paths.length > 0) return this.#paths.pop();
    while (this.#waiting.length > 0) this.#addChildren(this.#waiting.pop()!, 1);
    const page = this.#upper.take() ?? this.#leaves.take();
    if (page === undefined) return this.#invalid.pop();
    return this.#child(this.#branches.get(this.#parents[page]!)!, this.#indexes[page]!);
  }

  /** The leaves of a tree in the order of their keys, after a walk without problems. */
  *leavesOf(root: number, page = root, depth = 0): Generator<number> {
    if (depth >= DEPTH_MAX) throw tooDeep(root);
    const bytes = this.#branches.get(page)?.bytes;
    if (bytes === undefined) return yield page;
    for (let i = 0; i < pageCount(bytes); i++) {
      yield* this.leavesOf(root, childPage(bytes, i), depth + 1);
    }
  }

  #addChildren(branch: Branch, from: number): void {
    const { visit, bytes } = branch;
    const pages = this.expectsLeaf(visit, visit.depth + 1) ? this.#leaves : this.#upper;
    for (let i = from; i < pageCount(bytes); i++) {
      const page = childPage(bytes, i);
      if (page >= this.#parents.length || this.#parents[page] !== 0) {
        this.#invalid.push(this.#child(branch, i));
        continue;
      }
      this.#parents[page] = visit.page;
      this.#indexes[page] = i;
      pages.add(page);
    }
  }

  #child({ visit: parent, bytes }: Branch, index: number): Visit {
    const { root, bucket, depth } = parent;
    const low = readableKey(this.#pager, bytes, index);
    const isLast = index === pageCount(bytes) - 1;
    const high = (isLast ? undefined : readableKey(this.#pager, bytes, index + 1)) ?? parent.high;
    const page = childPage(bytes, index);
    return { page, bucket, root, depth: depth + 1, low, high, parent, index };
  }
}

/** The indexes of the elements that lead to a page, from the root of the tree of buckets on. */
export function indexesTo(visit: Visit): number[] {
  const indexes: number[] = [];
  for (let at = visit; at.parent !== undefined; at = at.parent) indexes.push(at.index);
  return indexes.toReversed();
}

/** A set of pages that are taken in ascending order. After the highest comes the lowest again. */
class AscendingPages {
  readonly #bits: Uint32Array;
  #count = 0;
  #position = 0;

  constructor(limit: number) {
    this.#bits = new Uint32Array(wordsFor(limit));
  }

  /** The page must not be in the set. */
  add(page: number): void {
    this.#bits[page >>> 5]! |= 1 << (page & 31);
    this.#count++;
  }

  take(): number | undefined {
    if (this.#count === 0) return undefined;
    const bits = this.#bits;
    let page = this.#position;
    while (!bitOf(bits, page)) {
      page = (bits[page >>> 5] === 0 ? (page | 31) + 1 : page + 1) % (bits.length * 32);
    }
    bits[page >>> 5]! &= ~(1 << (page & 31));
    this.#count--;
    return (this.#position = page);
  }
}
