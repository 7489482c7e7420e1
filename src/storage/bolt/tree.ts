import { assert } from "../../common/base/index.ts";
import { BoltError } from "./errors.ts";
import {
  briefChildOf,
  childOf,
  countOf,
  find,
  isLeaf,
  type Level,
  Node,
  openPage,
  valueOf,
} from "./node.ts";
import { childIndex, KEY_BYTES_MAX, VALUE_BYTES_MAX } from "./page.ts";
import { type Pager } from "./pager.ts";
import { BUCKET_BIT } from "./rows.ts";

/** More levels than any real tree has: a deeper one is a cycle. */
export const DEPTH_MAX = 40;
/** A changed leaf with more rows is split, so that inserting into its middle stays cheap. */
const LEAF_ROWS_MAX = 1024;

/**
 * A sorted map in pages. Changed pages are nodes in memory that refer to unchanged pages. Reads see
 * all changes at once.
 */
export class Tree {
  readonly pager: Pager;
  /** A page number, the bytes of an inline bucket, or a changed page. */
  root: number | Level;
  /** Whether the next commit must write the root. */
  changed = false;
  /** Grows with every change of content or shape. Older cursors are invalid. */
  version = 0;

  /** The pages of the last descent, and the entry followed in each. */
  readonly #levels: Level[] = [];
  readonly #indexes: number[] = [];
  /** Whether that descent always followed the last entry. */
  #alongEdge = false;
  /**
   * The last leaf, if it is changed. Keys in ascending order are appended to it without a descent.
   */
  #tail: Node | undefined;

  constructor(pager: Pager, root: number | Level) {
    this.pager = pager;
    this.root = root;
  }

  rootLevel(): Level {
    return typeof this.root === "number" ? this.pager.read(this.root) : this.root;
  }

  /** A view of the key's value; undefined if the key is missing. Throws PageMiss. */
  get(key: Uint8Array): Uint8Array | undefined {
    let level = this.rootLevel();
    for (let depth = 0; depth < DEPTH_MAX; depth++) {
      const found = find(this.pager, level, key);
      if (isLeaf(level)) return found < 0 ? undefined : valueOf(this.pager, level, found);
      level = childOf(this.pager, level, childIndex(found));
    }
    throw tooDeep(this.root);
  }

  /** Stores a key. Returns the memory for its value, which the caller must fill at once. */
  reserve(key: Uint8Array, valueBytes: number, options?: { isBucket: boolean }): Uint8Array {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, "a key has 1 to 32768 bytes");
    assert(valueBytes <= VALUE_BYTES_MAX, "a value is shorter than 2 GiB");
    const { pager } = this;
    const last = options?.isBucket ? valueBytes + BUCKET_BIT : valueBytes;
    if (this.#isBeyondTail(key)) {
      pager.reserve(key.length + valueBytes);
      this.#tail!.rows.push(pager.reservedSource, pager.reservedStart, key.length, last);
    } else {
      const found = this.#descend(key);
      const leaf = this.#openPath();
      pager.reserve(key.length + valueBytes);
      if (found < 0) this.#insert(leaf, ~found, key.length, last);
      else leaf.rows.set(found, pager.reservedSource, pager.reservedStart, key.length, last);
    }
    this.changed = true;
    this.version++;
    pager.operations++;
    const buffer = pager.sources[pager.reservedSource]!;
    buffer.set(key, pager.reservedStart);
    const start = pager.reservedStart + key.length;
    return buffer.subarray(start, start + valueBytes);
  }

  /** Removes a key. Returns whether it was there. */
  delete(key: Uint8Array): boolean {
    const found = this.#descend(key);
    if (found < 0) return false;
    this.#openPath().remove(found);
    this.changed = true;
    this.version++;
    this.pager.operations++;
    return true;
  }

  /** Opens the leaf of a key for change, so that a later put to that key reads no page. */
  open(key: Uint8Array): void {
    this.#descend(key);
    this.#openPath();
  }

  /**
   * Call this after pages were merged or the root was replaced. It forgets the last descent, and
   * invalidates all cursors.
   */
  reshaped(): void {
    this.#tail = undefined;
    this.#levels.length = 0;
    this.version++;
  }

  /**
   * Call this when a commit has turned the changes into pages. The tree drops its changed nodes,
   * whose memory is no longer valid, and goes on from the new `root`.
   */
  committed(root: number | Uint8Array): void {
    this.root = root;
    this.changed = false;
    this.reshaped();
  }

  #isBeyondTail(key: Uint8Array): boolean {
    const rows = this.#tail?.rows;
    if (rows === undefined || rows.count === 0 || rows.count >= LEAF_ROWS_MAX) return false;
    return rows.compareKey(this.pager.sources, rows.count - 1, key) < 0;
  }

  /** Finds the leaf of a key, and changes nothing. Returns the row as `find` does. */
  #descend(key: Uint8Array): number {
    let level = this.rootLevel();
    this.#alongEdge = true;
    for (let depth = 0; depth < DEPTH_MAX; depth++) {
      const found = find(this.pager, level, key);
      this.#levels[depth] = level;
      if (isLeaf(level)) {
        this.#levels.length = depth + 1;
        return found;
      }
      const index = childIndex(found);
      this.#indexes[depth] = index;
      if (index < countOf(level) - 1) this.#alongEdge = false;
      level = briefChildOf(this.pager, level, index);
    }
    throw tooDeep(this.root);
  }

  /** Opens the pages of the last descent for change. Returns the leaf. Reads no page. */
  #openPath(): Node {
    const last = this.#levels.length - 1;
    const level = this.#levels[last]!;
    // The commit replaces the leaf, so the cache has no use for it.
    if (!(level instanceof Node)) this.#levels[last] = this.pager.keep(level);
    const leaf = this.openLevels(this.#levels, this.#indexes);
    if (this.#alongEdge) this.#tail = leaf;
    return leaf;
  }

  /** Opens pages from the root down for change, in place. Returns the last one. Reads no page. */
  openLevels(levels: Level[], indexes: readonly number[]): Node {
    let parent: Node | undefined;
    for (let depth = 0; depth < levels.length; depth++) {
      const level = levels[depth]!;
      const node = level instanceof Node ? level : openPage(this.pager, level);
      if (parent === undefined) this.root = node;
      else parent.children[indexes[depth - 1]!] = node;
      levels[depth] = node;
      parent = node;
    }
    return parent!;
  }

  #insert(leaf: Node, row: number, keyBytes: number, last: number): void {
    const { reservedSource, reservedStart } = this.pager;
    leaf.rows.insert(row, reservedSource, reservedStart, keyBytes, last);
    if (leaf.rows.count > LEAF_ROWS_MAX) this.#split(leaf, row);
  }

  #split(leaf: Node, inserted: number): void {
    const { count } = leaf.rows;
    // When keys come in ascending order, the left leaf stays full and is never moved.
    const right = leaf.splitLeaf(inserted === count - 1 ? inserted : count >>> 1);
    const depth = this.#levels.length - 1;
    if (depth === 0) {
      const root = new Node({ isLeaf: false });
      root.insertChild(0, leaf, leaf.rows, 0);
      root.insertChild(1, right, right.rows, 0);
      this.root = root;
    } else {
      const parent = this.#levels[depth - 1] as Node;
      parent.insertChild(this.#indexes[depth - 1]! + 1, right, right.rows, 0);
    }
    if (this.#alongEdge) this.#tail = right;
  }
}

export function tooDeep(root: number | Level): BoltError {
  const where = typeof root === "number" ? `page ${root}` : "a changed page";
  return new BoltError(`the tree at ${where} is deeper than ${DEPTH_MAX} levels: it has a cycle`);
}
