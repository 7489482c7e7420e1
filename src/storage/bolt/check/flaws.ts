/**
 * All that bbolt (1.3 to 1.5) assumes of a file when it writes to it, with the function that does
 * so. Every commit must keep these rules, or etcd could not take the file over. `Check` tests them.
 *
 * A file that breaks one of the first rules is damaged, also for quord:
 *
 * 1. The file reaches the high water mark, and all pages in use lie below it (`DB.allocate`). This
 *    is tested from `Db.open` on.
 * 2. A page has its own number and a known type, and its elements lie within its overflow. No page
 *    is used twice. bbolt frees what the header says (`Free`).
 * 3. A stored free list has exactly the unused pages (`DB.loadFreelist`).
 * 4. Keys are not empty, ascend, and lie within the bounds of their branch (`node.put`).
 * 5. All leaves of a tree are at one depth, since neighbours are merged whatever their types
 *    (`node.rebalance`).
 * 6. Exactly the elements in the tree of buckets are flagged as buckets, and an inline bucket is
 *    one leaf (`Bucket.spill`, `Bucket.pageNode`).
 *
 * A page that breaks one of the others has a flaw. Both programs read it correctly, quord also
 * writes it correctly, and `bbolt check` passes it. quord up to 1.1.0 broke 7 and 8.
 *
 * 7. The key for a page in its branch equals the page's first key. bbolt finds the element by that
 *    key. Otherwise it adds a second one, and the first refers to a free page (`node.spill`).
 * 8. A branch has at least two children, or bbolt panics when it merges one (`node.rebalance`).
 * 9. Only a root is empty, since an empty leaf has no key to be found by (`node.read`).
 * 10. An inline page has the number 0, or bbolt frees the page of that number (`node.spill`).
 *
 * bbolt assumes nothing of how full or how long a page is, or of where it lies. It splits a long
 * leaf before it writes it, and accepts a leaf with one key and a small bucket that is not inline.
 */
import { compareBytes, copyBytes, EMPTY_BYTES } from "../../../common/base/index.ts";
import { BoltError } from "../errors.ts";
import { childId, isLeaf, keyOf, openedChild } from "../node.ts";
import { isLeafPage, pageCount, pageId } from "../page.ts";
import { type Pager } from "../pager.ts";
import { openLeaf, openPath, pathTo } from "../space/pass.ts";
import { type Tree } from "../tree.ts";

/** Where a page is in its tree. */
export interface PagePosition {
  /** 0 for the page of an inline bucket. */
  readonly page: number;
  /** The name of the bucket; undefined in the tree of buckets. */
  readonly bucket: string | undefined;
  /** The key for the page in its branch; undefined for a root. */
  readonly low?: Uint8Array | undefined;
}

export interface Flaw extends Pick<PagePosition, "page" | "bucket"> {
  readonly what: string;
  /** A search for this key passes the page until a commit replaces it, which ends the flaw. */
  readonly key: Uint8Array;
}

/** Tests a leaf or a branch for the rules 7 to 10. */
export function flawOf(pager: Pager, page: Uint8Array, at: PagePosition): Flaw | undefined {
  const first = pageCount(page) > 0 ? readableKey(pager, page, 0) : undefined;
  const what = brokenRule(page, first, at);
  if (what === undefined) return undefined;
  return { page: at.page, bucket: at.bucket, what, key: copyBytes(first ?? at.low ?? EMPTY_BYTES) };
}

function brokenRule(
  page: Uint8Array,
  first: Uint8Array | undefined,
  at: PagePosition,
): string | undefined {
  if (at.page === 0 && pageId(page) !== 0) return "an inline page with a number";
  if (!isLeafPage(page) && pageCount(page) === 1) return "a branch with one child";
  if (at.low === undefined) return undefined;
  if (pageCount(page) === 0) return "an empty leaf";
  const isAbove = first !== undefined && compareBytes(first, at.low) > 0;
  return isAbove ? "a first key above that in its branch" : undefined;
}

/**
 * A key, or undefined if it reaches beyond its page. The search for flaws must not refuse such a
 * file: an offline defragmentation needs no key of a branch, and so can still save all data.
 */
export function readableKey(pager: Pager, page: Uint8Array, index: number): Uint8Array | undefined {
  try {
    return keyOf(pager, page, index);
  } catch (error) {
    if (error instanceof BoltError) return undefined;
    throw error;
  }
}

/**
 * Has the next commit end the flaw with this key. It is enough to open the page: `rebalance` merges
 * an open page with too few rows, and `Spill` gives it an exact key. A leaf may be long, so it
 * stays where it is, and only its key in the branch is set. Throws PageMiss.
 */
export function mendFlaw(tree: Tree, key: Uint8Array): void {
  const { pager } = tree;
  const path = pathTo(tree, key);
  const [branch, index] = [openPath(path), path.indexes.at(-1)!];
  if (isLeaf(branch) || openedChild(branch, index) !== undefined) return;
  const leaf = pager.readBriefly(childId(branch, index));
  if (pageCount(leaf) === 0) return void openLeaf(path, index, leaf);
  const first = copyBytes(keyOf(pager, leaf, 0));
  branch.rows.set(index, pager.addSource(first), 0, first.length, pageId(leaf));
}
