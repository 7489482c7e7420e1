import { assert } from "../../../common/base/index.ts";
import { type KeyTable, NO_SLOT } from "./key-table.ts";
import { CHILD, KEY, KeyNodes, LIVE, NO_NODE, NODE_ENTRIES_MAX, Search } from "./key-nodes.ts";

/** Two neighbours are merged when they have no more entries than this together. */
const MERGED_ENTRIES_MAX = 48;
/** Enough for 2^30 keys in nodes that are at least a third full. */
const LEVELS_MAX = 12;

/**
 * A place in the tree: an entry of a leaf, or the place after its last entry, and the path from the
 * root.
 */
export class TreeCursor {
  /** The node at each level, the root first, and the entry that leads on. */
  readonly nodes = new Int32Array(LEVELS_MAX);
  readonly at = new Int32Array(LEVELS_MAX);
  shape = -1;
}

/**
 * The keys in order: a B-tree of slots. Each inner entry counts the existing keys below it, so that
 * a rank or a count takes one descent. An inner entry has the smallest key of its child; a leaf
 * entry has a mark when its key is deleted.
 */
export class KeyTree {
  readonly #leaves: KeyNodes;
  readonly #inner: KeyNodes;
  readonly #search = new Search();
  #root: number;
  /** Levels above the leaves. */
  #height = 0;
  #live = 0;
  #size = 0;
  /** Grows when entries are added or removed: then older cursors are invalid. */
  #shape = 0;

  constructor(table: KeyTable) {
    this.#leaves = KeyNodes.leaves(table);
    this.#inner = KeyNodes.inner(table);
    this.#root = this.#leaves.add();
  }

  /** All keys, deleted ones included. */
  get size(): number {
    return this.#size;
  }

  get live(): number {
    return this.#live;
  }

  get byteLength(): number {
    return this.#leaves.byteLength + this.#inner.byteLength;
  }

  /**
   * Places the cursor at the first key that is not below `key`. Returns whether that is `key`
   * itself.
   */
  seek(cursor: TreeCursor, key: Uint8Array): boolean {
    const search = this.#search;
    search.low = 0;
    search.high = 0;
    cursor.shape = this.#shape;
    let node = this.#root;
    for (let level = 0; level < this.#height; level++) {
      const bound = this.#inner.lowerBound(node, key, search);
      const index = search.found || bound === 0 ? bound : bound - 1;
      cursor.nodes[level] = node;
      cursor.at[level] = index;
      node = this.#inner.get(node, index, CHILD);
    }
    cursor.nodes[this.#height] = node;
    cursor.at[this.#height] = this.#leaves.lowerBound(node, key, search);
    return search.found;
  }

  /**
   * The slot at the cursor, which moves on to the next leaf if it must; NO_SLOT after the last key.
   */
  slot(cursor: TreeCursor): number {
    this.#check(cursor);
    const height = this.#height;
    const atEnd = cursor.at[height]! >= this.#leaves.count(cursor.nodes[height]!);
    if (atEnd && !this.#climbRight(cursor, false)) return NO_SLOT;
    return this.#leaves.slot(cursor.nodes[height]!, cursor.at[height]!);
  }

  next(cursor: TreeCursor): void {
    cursor.at[this.#height]!++;
  }

  /** As `slot`, but skips deleted keys, whole subtrees at once. */
  liveSlot(cursor: TreeCursor): number {
    this.#check(cursor);
    do {
      const leaf = cursor.nodes[this.#height]!;
      const at = this.#leaves.nextLive(leaf, cursor.at[this.#height]!);
      cursor.at[this.#height] = at;
      if (at < this.#leaves.count(leaf)) return this.#leaves.slot(leaf, at);
    } while (this.#climbRight(cursor, true));
    return NO_SLOT;
  }

  /** Moves the cursor one key back, deleted or not; NO_SLOT before the first key. */
  previousSlot(cursor: TreeCursor): number {
    this.#check(cursor);
    const before = cursor.at[this.#height]!;
    if (before === 0 && !this.#climbLeft(cursor)) return NO_SLOT;
    const at = --cursor.at[this.#height]!;
    return this.#leaves.slot(cursor.nodes[this.#height]!, at);
  }

  /** Places the cursor after the last key. */
  seekEnd(cursor: TreeCursor): void {
    cursor.shape = this.#shape;
    let node = this.#root;
    for (let level = 0; level < this.#height; level++) {
      const last = this.#inner.count(node) - 1;
      cursor.nodes[level] = node;
      cursor.at[level] = last;
      node = this.#inner.get(node, last, CHILD);
    }
    cursor.nodes[this.#height] = node;
    cursor.at[this.#height] = this.#leaves.count(node);
  }

  /** How many existing keys are before the cursor. */
  rank(cursor: TreeCursor): number {
    let rank = 0;
    for (let level = 0; level < this.#height; level++) {
      const node = cursor.nodes[level]!;
      for (let i = 0; i < cursor.at[level]!; i++) rank += this.#inner.get(node, i, LIVE);
    }
    return rank + this.#leaves.countLive(cursor.nodes[this.#height]!, cursor.at[this.#height]!);
  }

  /** Inserts a new key at the cursor, which `seek` of that key has placed. */
  insert(cursor: TreeCursor, slot: number): void {
    this.#check(cursor);
    this.#shape++;
    this.#size++;
    this.#live++;
    let level = this.#height;
    const smallest = cursor.at[level] === 0;
    let right = this.#insertInLeaf(cursor, slot);
    while (right !== NO_NODE && level > 0) {
      level--;
      right = this.#insertInInner(cursor, level, right);
    }
    if (right === NO_NODE) this.#addLive(cursor, level, 1);
    else this.#growRoot(right);
    if (smallest) this.#setSmallest(slot);
  }

  /** Removes the deleted key at the cursor. */
  remove(cursor: TreeCursor): void {
    const leaf = cursor.nodes[this.#height]!;
    const at = cursor.at[this.#height]!;
    this.#check(cursor);
    assert((this.#leaves.get(leaf, at, KEY) & 1) === 1, "a live key is removed");
    this.#shape++;
    this.#size--;
    this.#leaves.remove(leaf, at);
    for (let level = this.#height; level > 0; level--) this.#tidyChild(cursor, level);
    while (this.#height > 0 && this.#inner.count(this.#root) === 1) this.#shrinkRoot();
  }

  /** Marks the key at the cursor as existing or deleted. The mark must change. */
  setLive(cursor: TreeCursor, live: boolean): void {
    const leaf = cursor.nodes[this.#height]!;
    const at = cursor.at[this.#height]!;
    this.#leaves.set(leaf, at, KEY, this.#leaves.get(leaf, at, KEY) ^ 1);
    const change = live ? 1 : -1;
    this.#live += change;
    this.#addLive(cursor, this.#height, change);
  }

  /** Gives the key at the cursor another slot, which has the same key. */
  replace(cursor: TreeCursor, slot: number): void {
    const old = this.slot(cursor);
    for (let level = 0; level <= this.#height; level++) {
      const nodes = this.#nodesAt(level);
      const [node, at] = [cursor.nodes[level]!, cursor.at[level]!];
      const word = nodes.get(node, at, KEY);
      if (word >>> 1 === old) nodes.set(node, at, KEY, (slot << 1) | (word & 1));
    }
  }

  #check(cursor: TreeCursor): void {
    assert(cursor.shape === this.#shape, "a cursor is used after the tree changed its shape");
  }

  /**
   * Moves to the next leaf; with `liveOnly`, to the next one with an existing key. Returns false,
   * and does not move, when there is none.
   */
  #climbRight(cursor: TreeCursor, liveOnly: boolean): boolean {
    for (let level = this.#height - 1; level >= 0; level--) {
      const node = cursor.nodes[level]!;
      const count = this.#inner.count(node);
      for (let i = cursor.at[level]! + 1; i < count; i++) {
        if (liveOnly && this.#inner.get(node, i, LIVE) === 0) continue;
        cursor.at[level] = i;
        this.#descendLeft(cursor, level, liveOnly);
        return true;
      }
    }
    return false;
  }

  /**
   * Goes from the entry at `level` down to the first key; with `liveOnly`, to the first leaf with
   * an existing key.
   */
  #descendLeft(cursor: TreeCursor, level: number, liveOnly: boolean): void {
    for (; level < this.#height; level++) {
      const child = this.#inner.get(cursor.nodes[level]!, cursor.at[level]!, CHILD);
      let index = 0;
      if (liveOnly && level + 1 < this.#height) {
        while (this.#inner.get(child, index, LIVE) === 0) index++;
      }
      cursor.nodes[level + 1] = child;
      cursor.at[level + 1] = index;
    }
  }

  /** Moves to the end of the previous leaf. Returns false when there is none. */
  #climbLeft(cursor: TreeCursor): boolean {
    let level = this.#height - 1;
    while (level >= 0 && cursor.at[level] === 0) level--;
    if (level < 0) return false;
    cursor.at[level]!--;
    for (; level < this.#height; level++) {
      const child = this.#inner.get(cursor.nodes[level]!, cursor.at[level]!, CHILD);
      cursor.nodes[level + 1] = child;
      const count = this.#countAt(child, level + 1);
      cursor.at[level + 1] = level + 1 === this.#height ? count : count - 1;
    }
    return true;
  }

  #addLive(cursor: TreeCursor, levels: number, change: number): void {
    for (let level = 0; level < levels; level++) {
      const node = cursor.nodes[level]!;
      const index = cursor.at[level]!;
      this.#inner.set(node, index, LIVE, this.#inner.get(node, index, LIVE) + change);
    }
  }

  /** Returns the new right half when the leaf had to be split, else NO_NODE. */
  #insertInLeaf(cursor: TreeCursor, slot: number): number {
    const leaf = cursor.nodes[this.#height]!;
    const at = cursor.at[this.#height]!;
    const right = this.#splitFull(cursor, this.#height, at);
    const kept = this.#leaves.count(leaf);
    if (right === NO_NODE || at <= kept) {
      this.#leaves.insert(leaf, at, slot);
    } else {
      this.#leaves.insert(right, at - kept, slot);
    }
    return right;
  }

  /**
   * Inserts `child`, which was split off from the child at `level`. Returns the new right half when
   * the node had to be split, else NO_NODE.
   */
  #insertInInner(cursor: TreeCursor, level: number, child: number): number {
    const node = cursor.nodes[level]!;
    const index = cursor.at[level]!;
    const left = this.#inner.get(node, index, CHILD);
    this.#inner.set(node, index, LIVE, this.#liveIn(left, level + 1));
    const at = index + 1;
    const right = this.#splitFull(cursor, level, at);
    const kept = this.#inner.count(node);
    if (right === NO_NODE || at <= kept) this.#fillEntry(node, at, child, level + 1);
    else this.#fillEntry(right, at - kept, child, level + 1);
    return right;
  }

  #fillEntry(node: number, at: number, child: number, childLevel: number): void {
    this.#inner.insert(node, at, this.#nodesAt(childLevel).slot(child, 0));
    this.#inner.set(node, at, CHILD, child);
    this.#inner.set(node, at, LIVE, this.#liveIn(child, childLevel));
  }

  /**
   * Splits the cursor's node at `level`, and returns the new right node; NO_NODE if the node is not
   * full. The split is in the middle. But if the new entry belongs at the end of the whole level,
   * as when keys ascend, only the last entry moves. Elsewhere, keys that descend could split the
   * same node again and again, and each time leave a nearly empty one that no later key reaches.
   */
  #splitFull(cursor: TreeCursor, level: number, at: number): number {
    const nodes = this.#nodesAt(level);
    const node = cursor.nodes[level]!;
    if (nodes.count(node) < NODE_ENTRIES_MAX) return NO_NODE;
    const isAtEnd = at === NODE_ENTRIES_MAX && isLastNode(this.#inner, cursor, level);
    return nodes.split(node, isAtEnd ? at - 1 : NODE_ENTRIES_MAX >>> 1);
  }

  #growRoot(right: number): void {
    const root = this.#inner.add();
    this.#fillEntry(root, 0, this.#root, 0);
    this.#fillEntry(root, 1, right, 0);
    this.#root = root;
    this.#height++;
    assert(this.#height < LEVELS_MAX, "the key tree is deeper than its cursors");
  }

  #shrinkRoot(): void {
    const root = this.#root;
    this.#root = this.#inner.get(root, 0, CHILD);
    this.#inner.free(root);
    this.#height--;
  }

  #setSmallest(slot: number): void {
    let node = this.#root;
    for (let level = 0; level < this.#height; level++) {
      this.#inner.setSlot(node, 0, slot);
      node = this.#inner.get(node, 0, CHILD);
    }
  }

  /**
   * After a removal: removes the child at `level` when it is empty. Otherwise corrects its key, and
   * merges it with a neighbour when both are small.
   */
  #tidyChild(cursor: TreeCursor, level: number): void {
    const child = cursor.nodes[level]!;
    const parent = cursor.nodes[level - 1]!;
    const index = cursor.at[level - 1]!;
    if (this.#countAt(child, level) === 0) {
      this.#nodesAt(level).free(child);
      this.#inner.remove(parent, index);
      return;
    }
    const first = this.#nodesAt(level).slot(child, 0);
    if (first !== this.#inner.slot(parent, index)) this.#inner.setSlot(parent, index, first);
    const last = this.#inner.count(parent) - 1;
    if (last > 0) this.#mergeIfSmall(parent, index < last ? index : index - 1, level);
  }

  /**
   * Merges the children `left` and `left + 1` of `parent` if they have at most `MERGED_ENTRIES_MAX`
   * entries together.
   */
  #mergeIfSmall(parent: number, left: number, level: number): void {
    const to = this.#inner.get(parent, left, CHILD);
    const from = this.#inner.get(parent, left + 1, CHILD);
    if (this.#countAt(to, level) + this.#countAt(from, level) > MERGED_ENTRIES_MAX) return;
    const live = this.#inner.get(parent, left, LIVE) + this.#inner.get(parent, left + 1, LIVE);
    this.#nodesAt(level).merge(to, from);
    this.#inner.set(parent, left, LIVE, live);
    this.#inner.remove(parent, left + 1);
  }

  #nodesAt(level: number): KeyNodes {
    return level === this.#height ? this.#leaves : this.#inner;
  }

  #countAt(node: number, level: number): number {
    return this.#nodesAt(level).count(node);
  }

  /** How many existing keys are in or below `node`. */
  #liveIn(node: number, level: number): number {
    if (level === this.#height) return this.#leaves.countLive(node, this.#leaves.count(node));
    let live = 0;
    for (let i = 0; i < this.#inner.count(node); i++) live += this.#inner.get(node, i, LIVE);
    return live;
  }
}

/** Whether the cursor's node at `level` is the last one of that level. */
function isLastNode(inner: KeyNodes, cursor: TreeCursor, level: number): boolean {
  for (let above = 0; above < level; above++) {
    if (cursor.at[above]! < inner.count(cursor.nodes[above]!) - 1) return false;
  }
  return true;
}
