import { compareRegions } from "../../common/base/index.ts";
import { countOf, find, isLeaf, type Level, Node, valueOf } from "./node.ts";
import { childIndex, childPage, isLeafPage, keyBytes, keyStart } from "./page.ts";
import { DEPTH_MAX, tooDeep, type Tree } from "./tree.ts";

/**
 * Looks up many keys in sequence, for callers that copy each value at once. It reads leaves into
 * memory that it reuses: a walk over millions of values makes no garbage and evicts nothing from
 * the cache. Keys in the same leaf are found without a new descent, and those in its siblings
 * by a descent from its branch.
 */
export class Lookup {
  readonly #tree: Tree;
  #leaf: Level | undefined;
  /** The branch above the leaf. Unlike the leaf, it does not lie in reused memory. */
  #branch: Level | undefined;
  /** `pager.briefReads` when the leaf was found. Any later brief read invalidates the leaf. */
  #readAt = 0;
  /** The version of the tree when the leaf was found. */
  #version = -1;
  /** The level of the last leaf. Pages above it are read into the cache as usual. */
  #leafDepth = DEPTH_MAX;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /**
   * A view of the key's value, valid until anything else is read or written; undefined if the key
   * is missing. Throws PageMiss.
   */
  get(key: Uint8Array): Uint8Array | undefined {
    const { pager } = this.#tree;
    const leaf = this.#isInLeaf(key) ? this.#leaf! : this.#descend(key);
    const found = find(pager, leaf, key);
    return found < 0 ? undefined : valueOf(pager, leaf, found);
  }

  /** Whether the leaf is still valid, and the key lies between its first and its last key. */
  #isInLeaf(key: Uint8Array): boolean {
    const leaf = this.#leaf;
    if (leaf === undefined || this.#version !== this.#tree.version) return false;
    // Another reader may have reused the memory.
    if (this.#readAt !== this.#tree.pager.briefReads) return false;
    return this.#spans(leaf, key);
  }

  /** Whether the key lies between the first and the last key of a leaf or branch. */
  #spans(level: Level, key: Uint8Array): boolean {
    const last = countOf(level) - 1;
    return last >= 0 && this.#order(level, last, key) >= 0 && this.#order(level, 0, key) <= 0;
  }

  /** Order of an entry's key against `key`. */
  #order(level: Level, index: number, key: Uint8Array): number {
    if (level instanceof Node) return level.rows.compareKey(this.#tree.pager.sources, index, key);
    const start = keyStart(level, index);
    return compareRegions(level, start, start + keyBytes(level, index), key, 0, key.length);
  }

  #descend(key: Uint8Array): Level {
    const { pager, version } = this.#tree;
    const isValid = this.#leaf !== undefined && this.#version === version;
    const branch = isValid ? this.#branch : undefined;
    const isNear = branch !== undefined && this.#spans(branch, key);
    this.#leaf = this.#branch = undefined;
    let level = isNear ? branch : this.#tree.rootLevel();
    for (let depth = isNear ? this.#leafDepth - 1 : 0; depth < DEPTH_MAX; depth++) {
      if (isLeaf(level)) return this.#keep(level, depth);
      this.#branch = level;
      level = this.#child(level, childIndex(find(pager, level, key)), depth + 1);
    }
    throw tooDeep(this.#tree.root);
  }

  #keep(leaf: Level, depth: number): Level {
    this.#leaf = leaf;
    this.#readAt = this.#tree.pager.briefReads;
    this.#leafDepth = depth;
    this.#version = this.#tree.version;
    return leaf;
  }

  #child(branch: Level, index: number, depth: number): Level {
    const { pager } = this.#tree;
    const changed = branch instanceof Node ? branch.children[index] : undefined;
    if (changed !== undefined) return changed;
    const id = branch instanceof Node ? branch.rows.page(index) : childPage(branch, index);
    if (depth < this.#leafDepth) return pager.read(id);
    const page = pager.readBriefly(id);
    return isLeafPage(page) ? page : pager.read(id);
  }
}
