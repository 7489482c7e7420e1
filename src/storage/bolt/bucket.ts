import { assert, bytesToText, copyBytes, type Slices } from "../../common/base/index.ts";
import { Cursor } from "./cursor.ts";
import { type Packing } from "./cuts.ts";
import { BoltError } from "./errors.ts";
import { setU64 } from "./meta.ts";
import { Node } from "./node.ts";
import { ELEMENT_BYTES, LEAF_PAGE, PAGE_HEADER_BYTES, pageCount, pageFlags, u64 } from "./page.ts";
import { type Pager } from "./pager.ts";
import { type PairListener, type PlaceListener } from "./places.ts";
import { fillPage, type Spill } from "./spill.ts";
import { Tree } from "./tree.ts";

/**
 * A bucket's header has its root page and its sequence number, 8 bytes each. Root page 0 means that
 * the bucket is inline: its only page follows the header.
 */
export const BUCKET_HEADER_BYTES = 16;
const SEQUENCE_AT = 8;
/** How far pages are filled when a larger one is split, unless a bucket has its own value. */
export const FILL_PERCENT = 0.5;

/** The value under which a bucket without keys is stored. */
export const EMPTY_BUCKET: Uint8Array = emptyBucket();

function emptyBucket(): Uint8Array {
  const value = new Uint8Array(BUCKET_HEADER_BYTES + PAGE_HEADER_BYTES);
  value[BUCKET_HEADER_BYTES + 8] = LEAF_PAGE;
  return value;
}

/** A named, sorted map of keys to values. */
export class Bucket {
  /** How far pages are filled when they are split. 0.9 suits keys that come in ascending order. */
  fillPercent = FILL_PERCENT;
  /**
   * Any other than `split` puts large values into long leaves. Those are slow to read as a whole, so
   * their values are best read by their places.
   */
  packing: Packing = "split";
  /** Set by an owner that reads values by their places. A commit reports each place that it makes. */
  onPlace: PlaceListener | undefined;
  readonly name: Uint8Array;
  readonly tree: Tree;
  readonly #sequence: Uint8Array;

  constructor(pager: Pager, name: Uint8Array, value: Uint8Array) {
    this.name = name;
    const root = bucketRoot(name, copyBytes(value));
    // An inline page must have the number 0. If damage gave it another one, a change would free
    // that other page.
    if (typeof root !== "number") root.fill(0, 0, 8);
    this.tree = new Tree(pager, root);
    this.#sequence = copyBytes(value.subarray(SEQUENCE_AT, BUCKET_HEADER_BYTES));
  }

  /**
   * A view of the key's value, valid until the next put, delete or commit; undefined if the key is
   * missing. Throws PageMiss.
   */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.tree.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.reserve(key, value.length).set(value);
  }

  /** As `put`, but returns the memory for the value, which the caller must fill at once. */
  reserve(key: Uint8Array, valueBytes: number): Uint8Array {
    assert(!this.tree.pager.isCommitting, "nothing is put during a commit");
    return this.tree.reserve(key, valueBytes);
  }

  /** Returns whether the key was there. */
  delete(key: Uint8Array): boolean {
    assert(!this.tree.pager.isCommitting, "nothing is deleted during a commit");
    return this.tree.delete(key);
  }

  /**
   * A cursor over the bucket's keys. A `passing` cursor is for reading the whole bucket once: it
   * spares the page cache, but its views are valid only until the next read.
   */
  cursor(options?: { passing: boolean }): Cursor {
    return new Cursor(this.tree, options);
  }

  /**
   * Runs the walk of `Db.recoverFreePages` from within its `reading`, and calls `take` for each
   * pair of this bucket, in the order of the file. `take` must read nothing. The leaves of the
   * other buckets stay in memory until `reading` ends (`Sweep.kept`).
   *
   * Results in the numbers of the calls, counted from 0, in the order of their keys. Results in
   * undefined, without any call, if there is no such walk, or the bucket is inline or changed.
   */
  *sweep(take: PairListener): Slices<Iterable<number> | undefined> {
    const { pager, root, changed } = this.tree;
    if (pager.sweep?.state !== "new" || typeof root !== "number" || changed) return undefined;
    return yield* pager.sweep.read(root, take);
  }

  /**
   * Writes the bucket into pages and its root into the tree of buckets. Returns the number of the
   * new root page or, for a bucket that is small enough to be inline, the bytes of its only page.
   */
  *spill(spill: Spill, buckets: Tree): Slices<number | Uint8Array> {
    const { root } = this.tree;
    assert(typeof root === "number" || root instanceof Node, "a changed bucket has an open root");
    if (root instanceof Node && this.#fitsInline(root)) return this.#storeInline(root, buckets);
    const page = root instanceof Node ? yield* spill.tree(root, this) : root;
    this.#storeHeader(page, buckets.reserve(this.name, BUCKET_HEADER_BYTES, { isBucket: true }));
    return page;
  }

  #fitsInline(root: Node): boolean {
    return root.isLeaf && root.bytes <= this.tree.pager.pageSize / 4;
  }

  #storeInline(root: Node, buckets: Tree): Uint8Array {
    const length = BUCKET_HEADER_BYTES + root.bytes;
    const value = buckets.reserve(this.name, length, { isBucket: true });
    this.#storeHeader(0, value);
    const image = value.subarray(BUCKET_HEADER_BYTES);
    const part = { rows: root.rows, isLeaf: true, from: 0, to: root.rows.count };
    fillPage(image, { id: 0, overflow: 0 }, part, this.tree.pager.sources);
    return copyBytes(image);
  }

  #storeHeader(root: number, value: Uint8Array): void {
    const view = new DataView(value.buffer, value.byteOffset, BUCKET_HEADER_BYTES);
    setU64(view, 0, root);
    value.set(this.#sequence, SEQUENCE_AT);
  }
}

/** The root page of a stored bucket; for an inline bucket, the bytes of its only page. */
export function bucketRoot(name: Uint8Array, value: Uint8Array): number | Uint8Array {
  if (value.length < BUCKET_HEADER_BYTES) throw bucketError(name, "its header is cut short");
  const root = u64(value, 0);
  if (root !== 0) return root;
  const image = value.subarray(BUCKET_HEADER_BYTES);
  if (image.length < PAGE_HEADER_BYTES) throw bucketError(name, "its inline page is missing");
  if (pageFlags(image) !== LEAF_PAGE) throw bucketError(name, "its inline page is not a leaf");
  if (PAGE_HEADER_BYTES + pageCount(image) * ELEMENT_BYTES > image.length) {
    throw bucketError(name, `${pageCount(image)} elements do not fit its inline page`);
  }
  return image;
}

function bucketError(name: Uint8Array, why: string): BoltError {
  return new BoltError(`bucket ${JSON.stringify(bytesToText(name))}: ${why}`);
}
