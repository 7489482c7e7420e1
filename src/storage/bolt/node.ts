import { viewBytes } from "../../common/base/index.ts";
import { type Packing } from "./cuts.ts";
import { type Pager } from "./pager.ts";
import {
  BUCKET_ELEMENT,
  childPage,
  damaged,
  ELEMENT_BYTES,
  elementFlags,
  findInPage,
  isLeafPage,
  keyBytes,
  keyStart,
  PAGE_HEADER_BYTES,
  pageCount,
  pageId,
  pageOverflow,
  valueBytes,
} from "./page.ts";
import { BUCKET_BIT, Rows } from "./rows.ts";

/** A page that the open transaction changes. Its rows refer to the bytes of the original page. */
export class Node {
  readonly isLeaf: boolean;
  readonly rows: Rows;
  /**
   * In a branch: the changed children, parallel to the rows. Undefined for a child that is not
   * changed.
   */
  readonly children: (Node | undefined)[] = [];
  /** Whether the node may be too small: rows were removed, or its page had too few. */
  thinned = false;
  /** The first page of the run that is reserved for this node; 0 if there is no reservation. */
  home = 0;
  /** How this leaf is filled, if not as the others of its bucket. */
  packing: Packing | undefined;

  constructor(options: { isLeaf: boolean; capacity?: number }) {
    this.isLeaf = options.isLeaf;
    this.rows = new Rows(options.capacity);
  }

  /** Size as one page, header included. */
  get bytes(): number {
    return nodeBytes(this.rows, this.isLeaf, 0, this.rows.count);
  }

  /**
   * Inserts a changed child at row `at` of this branch. Its key is that of row `fromRow` in `from`.
   */
  insertChild(at: number, child: Node, from: Rows, fromRow: number): void {
    this.rows.insert(at, from.source(fromRow), from.keyStart(fromRow), from.keyBytes(fromRow), 0);
    this.children.splice(at, 0, child);
  }

  remove(row: number): void {
    this.rows.remove(row);
    if (!this.isLeaf) this.children.splice(row, 1);
    this.thinned = true;
  }

  /** Appends all rows and children of the right neighbour. */
  append(right: Node): void {
    this.rows.append(right.rows);
    this.children.push(...right.children);
  }

  /** Moves rows `[from, count)` into a new leaf. */
  splitLeaf(from: number): Node {
    const right = new Node({ isLeaf: true, capacity: this.rows.count });
    right.rows.append(this.rows, from);
    this.rows.count = from;
    return right;
  }
}

/** Size as one page of rows `[from, to)`, header included. */
export function nodeBytes(rows: Rows, isLeaf: boolean, from: number, to: number): number {
  let bytes = PAGE_HEADER_BYTES + (to - from) * ELEMENT_BYTES;
  for (let row = from; row < to; row++) {
    bytes += rows.keyBytes(row) + (isLeaf ? rows.valueBytes(row) : 0);
  }
  return bytes;
}

/** Makes a node of a page, so that it can be changed. The original page will be freed. */
export function openPage(pager: Pager, page: Uint8Array): Node {
  const isLeaf = isLeafPage(page);
  const count = pageCount(page);
  const node = new Node({ isLeaf, capacity: count + 4 });
  const source = pager.addSource(page);
  for (let i = 0; i < count; i++) {
    const length = keyBytes(page, i);
    if (length === 0) throw damaged(page, `element ${i} has an empty key`);
    const last = isLeaf ? valueNumber(page, i) : checkedChild(pager, page, i);
    node.rows.push(source, keyStart(page, i), length, last);
  }
  if (!isLeaf) node.children.length = count;
  node.thinned = count < (isLeaf ? 1 : 2);
  // An inline bucket is stored in another page and has number 0: there is no page to free.
  if (pageId(page) !== 0) pager.free(pageId(page), 1 + pageOverflow(page));
  return node;
}

function valueNumber(page: Uint8Array, index: number): number {
  const isBucket = elementFlags(page, index) === BUCKET_ELEMENT;
  return valueBytes(page, index) + (isBucket ? BUCKET_BIT : 0);
}

function checkedChild(pager: Pager, page: Uint8Array, index: number): number {
  const child = childPage(page, index);
  pager.checkReference(child);
  return child;
}

/** A page on the way from the root to a leaf: unchanged bytes of the file, or a changed node. */
export type Level = Node | Uint8Array;

export function isLeaf(level: Level): boolean {
  return level instanceof Node ? level.isLeaf : isLeafPage(level);
}

export function countOf(level: Level): number {
  return level instanceof Node ? level.rows.count : pageCount(level);
}

/** Index of the entry with this key; `~i` when the key is missing and belongs at index i. */
export function find(pager: Pager, level: Level, key: Uint8Array): number {
  return level instanceof Node ? level.rows.find(pager.sources, key) : findInPage(level, key);
}

export function childOf(pager: Pager, branch: Level, index: number): Level {
  return openedChild(branch, index) ?? pager.read(childId(branch, index));
}

/** As `childOf`, but a leaf is valid only until the next brief read (`Pager.readBriefly`). */
export function briefChildOf(pager: Pager, branch: Level, index: number): Level {
  const opened = openedChild(branch, index);
  if (opened !== undefined) return opened;
  const page = pager.readBriefly(childId(branch, index));
  return isLeafPage(page) ? page : pager.read(pageId(page));
}

/** A changed child; undefined when the child is not changed. */
export function openedChild(branch: Level, index: number): Node | undefined {
  return branch instanceof Node ? branch.children[index] : undefined;
}

/**
 * The page number that the branch has for a child. For a changed child it is outdated, since the
 * commit will write the child to a new page.
 */
export function childId(branch: Level, index: number): number {
  return branch instanceof Node ? branch.rows.page(index) : childPage(branch, index);
}

/** View of a key. */
export function keyOf(pager: Pager, level: Level, index: number): Uint8Array {
  if (level instanceof Node) {
    const start = level.rows.keyStart(index);
    const source = pager.sources[level.rows.source(index)]!;
    return viewBytes(source, start, level.rows.keyBytes(index));
  }
  const start = keyStart(level, index);
  return viewBytes(level, start, keyBytes(level, index));
}

/** View of a value. */
export function valueOf(pager: Pager, leaf: Level, index: number): Uint8Array {
  if (leaf instanceof Node) {
    const start = leaf.rows.keyStart(index) + leaf.rows.keyBytes(index);
    const source = pager.sources[leaf.rows.source(index)]!;
    return viewBytes(source, start, leaf.rows.valueBytes(index));
  }
  const length = valueBytes(leaf, index);
  const start = keyStart(leaf, index) + keyBytes(leaf, index);
  return viewBytes(leaf, start, length);
}
