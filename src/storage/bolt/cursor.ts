import { assert } from "../../common/base/index.ts";
import {
  childId,
  childOf,
  countOf,
  find,
  isLeaf,
  keyOf,
  type Level,
  Node,
  openedChild,
  valueOf,
} from "./node.ts";
import { childIndex, isLeafPage, pageId } from "./page.ts";
import { type FilePlace } from "./places.ts";
import { DEPTH_MAX, tooDeep, type Tree } from "./tree.ts";

/**
 * A position in a tree that moves in key order. Place it again with `seek` after any change to the
 * bucket, after any slice of a commit, and when a move has returned false. A move that throws
 * PageMiss can be repeated.
 *
 * A "passing" cursor is for reading a whole bucket once. It reads leaves into memory that it
 * reuses, many at a time, and keeps them out of the cache. Its views are valid until anything else
 * is read.
 */
export class Cursor {
  readonly #tree: Tree;
  #version = -1;
  /** The pages from the root to the leaf, and the current entry of each. */
  #levels: Level[] = [];
  #indexes: number[] = [];
  readonly #isPassing: boolean;
  /** The level of the leaves, once it is known. Pages above it are read into the cache as usual. */
  #leafDepth = DEPTH_MAX;
  /**
   * The page number of the current leaf if it may lie in reused memory, else 0; and the value of
   * `pager.briefReads` when the leaf was read.
   */
  #briefLeaf = 0;
  #readAt = 0;

  constructor(tree: Tree, options: { passing: boolean } = { passing: false }) {
    this.#tree = tree;
    this.#isPassing = options.passing;
  }

  /** View of the current key. */
  get key(): Uint8Array {
    return keyOf(this.#tree.pager, this.#leaf, this.#index);
  }

  /** View of the current value. */
  get value(): Uint8Array {
    return valueOf(this.#tree.pager, this.#leaf, this.#index);
  }

  /** The place of the current key, if it has one (`Places.of`) and its leaf is not changed. */
  get place(): FilePlace | undefined {
    const leaf = this.#leaf;
    return leaf instanceof Node ? undefined : this.#tree.pager.places.of(leaf, this.#index);
  }

  first(): boolean {
    this.#descend([], [], this.#tree.rootLevel(), { toEnd: false });
    return countOf(this.#leaf) > 0 || this.#step(1);
  }

  last(): boolean {
    this.#descend([], [], this.#tree.rootLevel(), { toEnd: true });
    return countOf(this.#leaf) > 0 || this.#step(-1);
  }

  /** Moves to the first key that is not below `key`. Returns false if there is none. */
  seek(key: Uint8Array): boolean {
    const levels: Level[] = [];
    const indexes: number[] = [];
    let level = this.#tree.rootLevel();
    while (!isLeaf(level)) {
      const index = childIndex(find(this.#tree.pager, level, key));
      levels.push(level);
      indexes.push(index);
      if (levels.length > DEPTH_MAX) throw tooDeep(this.#tree.root);
      level = this.#child(level, index, levels.length);
    }
    const found = find(this.#tree.pager, level, key);
    levels.push(level);
    indexes.push(found < 0 ? ~found : found);
    this.#place(levels, indexes);
    return this.#index < countOf(level) || this.#step(1);
  }

  next(): boolean {
    this.#refresh();
    const last = this.#indexes.length - 1;
    if (this.#indexes[last]! + 1 >= countOf(this.#levels[last]!)) return this.#step(1);
    this.#indexes[last]!++;
    return true;
  }

  previous(): boolean {
    this.#refresh();
    const last = this.#indexes.length - 1;
    if (this.#indexes[last]! <= 0) return this.#step(-1);
    this.#indexes[last]!--;
    return true;
  }

  get #leaf(): Level {
    this.#checkVersion();
    assert(this.#isFresh, "what a passing cursor shows is void when anything is read");
    return this.#levels[this.#levels.length - 1]!;
  }

  get #index(): number {
    return this.#indexes[this.#indexes.length - 1]!;
  }

  #checkVersion(): void {
    assert(this.#version === this.#tree.version, "the cursor must be placed again after a change");
  }

  get #isFresh(): boolean {
    return this.#briefLeaf === 0 || this.#readAt === this.#tree.pager.briefReads;
  }

  /** Reads the leaf again when its memory was reused. */
  #refresh(): void {
    this.#checkVersion();
    if (this.#isFresh) return;
    this.#levels[this.#levels.length - 1] = this.#readLeaf(this.#briefLeaf);
    this.#readAt = this.#tree.pager.briefReads;
  }

  #child(branch: Level, index: number, depth: number): Level {
    const { pager } = this.#tree;
    if (!this.#isPassing || depth < this.#leafDepth) return childOf(pager, branch, index);
    return openedChild(branch, index) ?? this.#readLeaf(childId(branch, index));
  }

  /**
   * Reads a page that is expected to be a leaf. It may be a branch if the tree has become deeper.
   */
  #readLeaf(id: number): Level {
    const { pager } = this.#tree;
    const page = pager.readBriefly(id);
    return isLeafPage(page) ? page : pager.read(id);
  }

  /**
   * Moves to the nearest entry in a later (1) or earlier (-1) leaf, past leaves that deletes have
   * emptied.
   */
  #step(by: 1 | -1): boolean {
    do {
      let depth = this.#levels.length - 2;
      while (depth >= 0 && !this.#has(depth, this.#indexes[depth]! + by)) depth--;
      if (depth < 0) return false;
      const index = this.#indexes[depth]! + by;
      const child = this.#child(this.#levels[depth]!, index, depth + 1);
      const levels = this.#levels.slice(0, depth + 1);
      const indexes = this.#indexes.slice(0, depth);
      indexes.push(index);
      this.#descend(levels, indexes, child, { toEnd: by === -1 });
    } while (countOf(this.#leaf) === 0);
    return true;
  }

  #has(depth: number, index: number): boolean {
    return index >= 0 && index < countOf(this.#levels[depth]!);
  }

  /**
   * Follows the first or last entries down to a leaf. The cursor moves only after all pages are
   * read.
   */
  #descend(levels: Level[], indexes: number[], top: Level, { toEnd }: { toEnd: boolean }): void {
    let level = top;
    for (;;) {
      const index = toEnd ? countOf(level) - 1 : 0;
      levels.push(level);
      indexes.push(index);
      if (levels.length > DEPTH_MAX) throw tooDeep(this.#tree.root);
      if (isLeaf(level)) break;
      level = this.#child(level, index, levels.length);
    }
    this.#place(levels, indexes);
  }

  #place(levels: Level[], indexes: number[]): void {
    this.#levels = levels;
    this.#indexes = indexes;
    this.#version = this.#tree.version;
    if (!this.#isPassing) return;
    const leaf = levels.at(-1)!;
    this.#leafDepth = levels.length - 1;
    this.#readAt = this.#tree.pager.briefReads;
    this.#briefLeaf = levels.length === 1 || leaf instanceof Node ? 0 : pageId(leaf);
  }
}
