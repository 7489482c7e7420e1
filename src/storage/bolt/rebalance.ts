import { lookAhead, retry, type SliceBudget, type Slices } from "../../common/base/index.ts";
import { BoltError } from "./errors.ts";
import { childOf, isLeaf, Node, openPage } from "./node.ts";
import { type Pager } from "./pager.ts";
import { PAGE_COST, ROW_COST } from "./costs.ts";
import { type Tree } from "./tree.ts";

/**
 * Merges pages that deletes left too small, drops empty ones, and lowers a root with a single
 * child. Readers may read between its slices: each merge leaves the tree valid.
 *
 * Afterwards no open branch has only one child, as bbolt needs (`check/flaws.ts`):
 *
 * 1. Such a branch is `thinned`, and stays so until it has a neighbour, with which it is merged.
 * 2. If it has none, its parent has only one child, too. The highest of these is merged, or is the
 *    root and goes.
 * 3. The result of each merge is visited again, with all below it. So the others follow in turn.
 */
export function* rebalance(tree: Tree, fillPercent: number, budget: SliceBudget): Slices<void> {
  if (!(tree.root instanceof Node)) return;
  const smallBytes = (tree.pager.pageSize * fillPercent) / 2;
  yield* mergeBelow(tree, tree.root, smallBytes, budget);
  lowerRoot(tree);
}

function* mergeBelow(
  tree: Tree,
  branch: Node,
  smallBytes: number,
  budget: SliceBudget,
): Slices<void> {
  for (let i = branch.children.length - 1; i >= 0; i--) {
    const child = branch.children[i];
    if (child === undefined) continue;
    yield* mergeBelow(tree, child, smallBytes, budget);
    if (!child.thinned) continue;
    const cost = PAGE_COST + child.rows.count * ROW_COST;
    const isMerged = yield* retry(() => {
      try {
        return mergeChild(tree, branch, i, smallBytes);
      } catch (error) {
        const following = nextNeighbours(branch, i, smallBytes);
        throw lookAhead(error, following, (index) => childOf(tree.pager, branch, index));
      }
    });
    // The first child takes in its right neighbour, so the result has the same index.
    if (isMerged && i === 0) i++;
    budget.spend(cost);
    // Readers cannot pass through an emptied branch: its parent must remove it in the same slice.
    if (branch.rows.count > 0 && budget.isSpent()) yield;
  }
}

/** The indexes of the children into which the small ones before `end` will be merged. */
function* nextNeighbours(branch: Node, end: number, smallBytes: number): Iterable<number> {
  for (let i = end - 1; i > 0; i--) {
    const child = branch.children[i];
    if (child?.thinned && child.rows.count > 0 && isSmall(child, smallBytes)) yield i - 1;
  }
}

function isSmall(node: Node, smallBytes: number): boolean {
  const rowsMin = node.isLeaf ? 1 : 2;
  return node.rows.count <= rowsMin || node.bytes <= smallBytes;
}

/** Drops an empty child, or merges a small one with a neighbour. Returns whether it has merged. */
function mergeChild(tree: Tree, branch: Node, index: number, smallBytes: number): boolean {
  const child = branch.children[index]!;
  if (child.rows.count === 0) {
    branch.remove(index);
    tree.reshaped();
    return false;
  }
  child.thinned = isSmall(child, smallBytes);
  if (!child.thinned || branch.rows.count === 1) return false;
  const leftIndex = index === 0 ? 0 : index - 1;
  const left = openChild(tree.pager, branch, leftIndex, child);
  const right = openChild(tree.pager, branch, leftIndex + 1, child);
  // An open first child may have got keys below its own. Between other rows it needs a true lower
  // bound, until `Spill` gives it an exact key. Any other child must keep the exact key that it has.
  if (right.children[0] !== undefined) right.rows.setKey(0, branch.rows, leftIndex + 1);
  left.append(right);
  left.thinned = true;
  branch.remove(leftIndex + 1);
  tree.reshaped();
  return true;
}

function openChild(pager: Pager, branch: Node, index: number, beside: Node): Node {
  const opened = branch.children[index];
  if (opened !== undefined) return opened;
  const page = childOf(pager, branch, index);
  if (isLeaf(page) !== beside.isLeaf) {
    throw new BoltError(`page ${branch.rows.page(index)} is on a level with pages of another kind`);
  }
  const node = page instanceof Node ? page : openPage(pager, page);
  branch.children[index] = node;
  return node;
}

function lowerRoot(tree: Tree): void {
  let { root } = tree;
  while (root instanceof Node && !root.isLeaf && root.rows.count <= 1) {
    if (root.rows.count === 0) root = new Node({ isLeaf: true });
    else root = root.children[0] ?? root.rows.page(0);
    tree.root = root;
    tree.reshaped();
  }
}
