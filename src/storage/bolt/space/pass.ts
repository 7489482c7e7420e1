/** What the ways of making a file smaller share: finding a branch, and opening its leaves. */
import { copyBytes, EMPTY_BYTES, retry, type Slices } from "../../../common/base/index.ts";
import {
  childId,
  countOf,
  find,
  isLeaf,
  keyOf,
  type Level,
  Node,
  openedChild,
  openPage,
} from "../node.ts";
import { childIndex, pageId } from "../page.ts";
import { DEPTH_MAX, tooDeep, type Tree } from "../tree.ts";

/** The most branches visited between two commits, so a pass that finds little to do is cheap. */
export const BRANCHES_MAX = 64;

/** The path from the root down to a branch above leaves, or to a root that is a leaf. */
export interface Path {
  readonly tree: Tree;
  readonly levels: Level[];
  readonly indexes: number[];
  /** The first key after everything below the branch; undefined at the end of the tree. */
  next: Uint8Array | undefined;
}

/**
 * A visit of all trees in the order of their keys, over many commits. Its position is a key, so the
 * trees may change in between.
 */
export class Pass {
  /** The trees that are still to be visited. */
  #trees: Tree[] = [];
  /** The key in the first of them at which the pass continues. */
  #from: Uint8Array = EMPTY_BYTES;

  get isUnderWay(): boolean {
    return this.#trees.length > 0;
  }

  begin(trees: Iterable<Tree>): void {
    this.#trees = [...trees];
    this.#from = EMPTY_BYTES;
  }

  end(): void {
    this.#trees = [];
  }

  /** The path to the position. Throws PageMiss. */
  path(): Path {
    return pathTo(this.#trees[0]!, this.#from);
  }

  /** Goes on at a key of the same tree; without one, at the next tree. */
  resumeFrom(next: Uint8Array | undefined): void {
    this.#from = next === undefined ? EMPTY_BYTES : copyBytes(next);
    if (next === undefined) this.#trees.shift();
  }
}

/** Throws PageMiss. */
export function pathTo(tree: Tree, key: Uint8Array): Path {
  const { pager } = tree;
  const path: Path = { tree, levels: [], indexes: [], next: undefined };
  let level = tree.rootLevel();
  while (path.levels.push(level) <= DEPTH_MAX) {
    if (isLeaf(level)) return path;
    const index = childIndex(find(pager, level, key));
    path.indexes.push(index);
    const child = openedChild(level, index) ?? pager.readFirst(childId(level, index));
    if (isLeaf(child)) return path;
    if (index + 1 < countOf(level)) path.next = keyOf(pager, level, index + 1);
    level = child instanceof Node ? child : pager.read(pageId(child));
  }
  throw tooDeep(tree.root);
}

/** Opens the pages of a path, so that the next commit writes them. Returns the last one. */
export function openPath({ tree, levels, indexes }: Path): Node {
  tree.changed = true;
  return tree.openLevels(levels, indexes);
}

/**
 * Opens a path, and the child of its last branch that has the bytes `page`. The leaf is `tight`, or
 * else the commit could divide a leaf that an earlier repacking has made.
 */
export function openLeaf(path: Path, index: number, page: Uint8Array): Node {
  const { pager } = path.tree;
  const leaf = openPage(pager, pager.keep(page));
  leaf.packing = "tight";
  openPath(path).children[index] = leaf;
  return leaf;
}

/** Runs a step until it misses no page. Returns whether it had to wait for a slow disk. */
export function* loading(step: () => void): Slices<boolean> {
  let isSlow = false;
  for (const miss of retry(step)) {
    isSlow ||= miss?.isSlow === true;
    yield miss;
  }
  return isSlow;
}
