import { digestOf, type KeyTable } from "./key-table.ts";

/** The most entries in a node. With the header, a leaf has 512 bytes and an inner node 1024. */
export const NODE_ENTRIES_MAX = 63;

/** The words of an entry. Leaves have only the first two. */
const DIGEST = 0;
export const KEY = 1;
export const CHILD = 2;
export const LIVE = 3;

const LEAF_ENTRY_WORDS = 2;
const INNER_ENTRY_WORDS = 4;

/** The words of a node's header, which takes the space of one entry. */
const COUNT = 0;
const PREFIX = 1;

const CHUNK_SHIFT = 10;
const CHUNK_NODES = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_NODES - 1;
export const NO_NODE = -1;

/** What a search has learned about its key on the way down the tree. */
export class Search {
  /**
   * How many bytes the key has in common with the greatest smaller key found, and with the smallest
   * greater one.
   */
  low = 0;
  high = 0;
  /** Whether the node that `lowerBound` searched last has the key itself, at the returned index. */
  found = false;
}

/**
 * Tree nodes of one kind, in chunks. A node has a header and up to 63 entries, in the order of
 * their keys. All words are i32.
 *
 *   header  count, prefix
 *   entry   digest: the 4 bytes of the key after the first `prefix` ones
 *           key: its slot times two, plus one when the key is deleted (only in leaves)
 *           child: the node with the keys from this one on          (inner nodes)
 *           live: how many existing keys are in or below that node  (inner nodes)
 *
 * All keys of a node have their first `prefix` bytes in common. So a search compares mostly
 * digests, which lie together, and few keys, which lie far apart in memory. With a million keys
 * this makes a search four times as fast.
 */
export class KeyNodes {
  readonly #table: KeyTable;
  readonly #chunks: Int32Array[] = [];
  readonly #entryWords: number;
  readonly #nodeWords: number;
  #free = NO_NODE;
  #next = 0;

  static leaves(table: KeyTable): KeyNodes {
    return new KeyNodes(table, LEAF_ENTRY_WORDS);
  }

  static inner(table: KeyTable): KeyNodes {
    return new KeyNodes(table, INNER_ENTRY_WORDS);
  }

  private constructor(table: KeyTable, entryWords: number) {
    this.#table = table;
    this.#entryWords = entryWords;
    this.#nodeWords = (1 + NODE_ENTRIES_MAX) * entryWords;
  }

  get byteLength(): number {
    return this.#chunks.length * CHUNK_NODES * this.#nodeWords * 4;
  }

  /** Adds a node without entries. */
  add(): number {
    const node = this.#allocate();
    this.#setCount(node, 0);
    this.#words(node)[this.#base(node) + PREFIX] = 0;
    return node;
  }

  free(node: number): void {
    this.#words(node)[this.#base(node)] = this.#free;
    this.#free = node;
  }

  count(node: number): number {
    return this.#words(node)[this.#base(node) + COUNT]!;
  }

  get(node: number, index: number, word: number): number {
    return this.#words(node)[this.#entry(node, index) + word]!;
  }

  set(node: number, index: number, word: number, value: number): void {
    this.#words(node)[this.#entry(node, index) + word] = value;
  }

  slot(node: number, index: number): number {
    return this.get(node, index, KEY) >>> 1;
  }

  /** How many of the entries before `end` are existing keys. */
  countLive(node: number, end: number): number {
    let live = 0;
    for (let i = 0; i < end; i++) live += 1 - (this.get(node, i, KEY) & 1);
    return live;
  }

  /** The first existing key from entry `index` on; the count of entries when there is none. */
  nextLive(node: number, index: number): number {
    const count = this.count(node);
    while (index < count && (this.get(node, index, KEY) & 1) === 1) index++;
    return index;
  }

  /**
   * Adds an entry for the existing key in `slot`. In an inner node, the caller must set the other
   * words.
   */
  insert(node: number, index: number, slot: number): void {
    const count = this.count(node);
    const from = this.#entry(node, index);
    this.#words(node).copyWithin(from + this.#entryWords, from, this.#entry(node, count));
    this.#setCount(node, count + 1);
    this.setSlot(node, index, slot);
  }

  /** Replaces the key at `index` by the existing key in `slot`. */
  setSlot(node: number, index: number, slot: number): void {
    this.set(node, index, KEY, slot << 1);
    const count = this.count(node);
    const other = index === 0 ? count - 1 : 0;
    // A key between two others has the prefix that these share.
    const isOuter = index === 0 || index === count - 1;
    if (
      count < 3 ||
      (isOuter && this.#table.shared(slot, this.slot(node, other)) < this.#prefix(node))
    ) {
      this.#renewDigests(node);
    } else {
      this.set(node, index, DIGEST, this.#table.digest(slot, this.#prefix(node)));
    }
  }

  remove(node: number, index: number): void {
    const count = this.count(node);
    const at = this.#entry(node, index);
    this.#words(node).copyWithin(at, at + this.#entryWords, this.#entry(node, count));
    this.#setCount(node, count - 1);
  }

  /** Moves the entries from `index` on to a new node. Returns that node. */
  split(node: number, index: number): number {
    const right = this.add();
    this.#moveTail(node, index, right);
    const prefix = this.#prefix(node);
    this.#words(right)[this.#base(right) + PREFIX] = prefix;
    // New digests need every key of a node, and those lie far apart in memory.
    for (const half of [node, right])
      if (this.#longestPrefix(half) > prefix) this.#renewDigests(half);
    return right;
  }

  /** Moves all entries of `from` to the end of `to`, and frees `from`. */
  merge(to: number, from: number): void {
    this.#moveTail(from, 0, to);
    this.#renewDigests(to);
    this.free(from);
  }

  /**
   * The index of the first entry whose key is not below `key`; the count of entries if there is
   * none. Updates `search`.
   */
  lowerBound(node: number, key: Uint8Array, search: Search): number {
    const words = this.#words(node);
    const base = this.#base(node);
    const count = words[base + COUNT]!;
    const prefix = words[base + PREFIX]!;
    const size = this.#entryWords;
    const digests = base + size + DIGEST;
    const digest = digestOf(key, prefix);
    search.found = false;
    let index = 0;
    let end = count;
    while (index < end) {
      const middle = (index + end) >>> 1;
      if (words[digests + middle * size]! < digest) index = middle + 1;
      else end = middle;
    }
    // Digests can only be compared when `key` has the prefix of the node, too. One comparison of
    // keys shows that. Where digests are equal, the keys have to be compared anyway.
    const known = search.low < search.high ? search.low : search.high;
    const ties = index < count && words[digests + index * size] === digest;
    if (ties || (known < prefix && count > 0)) {
      const order = this.#table.compare(
        key,
        this.slot(node, index < count ? index : index - 1),
        known,
      );
      if (this.#table.matched < prefix) return this.#outside(count, order, search);
      if (ties && order === 0) search.found = true;
      else if (ties && order > 0) index = this.#pastTies(node, key, search, index + 1, digest);
    }
    if (search.found) search.low = key.length;
    else if (index > 0)
      search.low = sharedBytes(search.low, prefix, words[digests + (index - 1) * size]!, digest);
    const above = search.found ? index + 1 : index;
    if (above < count)
      search.high = sharedBytes(search.high, prefix, words[digests + above * size]!, digest);
    return index;
  }

  /** Where a key without the node's prefix belongs: before all entries, or after them. */
  #outside(count: number, order: number, search: Search): number {
    if (order < 0) search.high = this.#table.matched;
    else search.low = this.#table.matched;
    return order < 0 ? 0 : count;
  }

  /** The first entry not below `key`, from `index` on, where no digest is below `digest`. */
  #pastTies(node: number, key: Uint8Array, search: Search, index: number, digest: number): number {
    let end = this.count(node);
    while (index < end) {
      const middle = (index + end) >>> 1;
      const isTie = this.get(node, middle, DIGEST) === digest;
      const order = isTie
        ? this.#table.compare(key, this.slot(node, middle), this.#prefix(node))
        : -1;
      if (order > 0) {
        index = middle + 1;
      } else {
        end = middle;
        search.found = order === 0;
      }
    }
    return index;
  }

  #longestPrefix(node: number): number {
    return this.#table.shared(this.slot(node, 0), this.slot(node, this.count(node) - 1));
  }

  #renewDigests(node: number): void {
    const last = this.count(node) - 1;
    const prefix = this.#longestPrefix(node);
    this.#words(node)[this.#base(node) + PREFIX] = prefix;
    for (let i = 0; i <= last; i++) {
      this.set(node, i, DIGEST, this.#table.digest(this.slot(node, i), prefix));
    }
  }

  /** The moved digests are still those for the prefix of `from`. */
  #moveTail(from: number, index: number, to: number): void {
    const moved = this.count(from) - index;
    const count = this.count(to);
    const source = this.#words(from);
    const target = this.#words(to);
    const start = this.#entry(from, index);
    const at = this.#entry(to, count);
    for (let i = 0; i < moved * this.#entryWords; i++) target[at + i] = source[start + i]!;
    this.#setCount(from, index);
    this.#setCount(to, count + moved);
  }

  #prefix(node: number): number {
    return this.#words(node)[this.#base(node) + PREFIX]!;
  }

  #setCount(node: number, count: number): void {
    this.#words(node)[this.#base(node) + COUNT] = count;
  }

  #entry(node: number, index: number): number {
    return this.#base(node) + (index + 1) * this.#entryWords;
  }

  #words(node: number): Int32Array {
    return this.#chunks[node >>> CHUNK_SHIFT]!;
  }

  #base(node: number): number {
    return (node & CHUNK_MASK) * this.#nodeWords;
  }

  #allocate(): number {
    if (this.#free !== NO_NODE) {
      const node = this.#free;
      this.#free = this.#words(node)[this.#base(node)]!;
      return node;
    }
    if (this.#next === this.#chunks.length << CHUNK_SHIFT) {
      this.#chunks.push(new Int32Array(CHUNK_NODES * this.#nodeWords));
    }
    return this.#next++;
  }
}

/**
 * How many bytes two keys have in common, by their digests after a common prefix; at least `known`.
 */
function sharedBytes(known: number, prefix: number, a: number, b: number): number {
  const shared = prefix + (Math.clz32(a ^ b) >>> 3);
  return shared > known ? shared : known;
}
