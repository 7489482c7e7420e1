import type { FilePlace } from "../../bolt/index.ts";

const CHUNK_SHIFT = 15;
const CHUNK_ROWS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_ROWS - 1;
const ROW_BYTES = 40;
const RECORD_WORDS = 2;
const PLACE_WORDS = 3;
const FLOATS = ROW_BYTES / 8;
const WORDS = ROW_BYTES / 4;

const MAIN = 0;
const CREATE = 1;
const VERSION = 2;
const SUB = 6;
const PREVIOUS = 7;
const DEPTH = 8;
const JUMP = 9;

/**
 * Packing pays off if there are at least this many chunks and at most this share of rows is in use.
 */
const PACKED_CHUNKS_MIN = 4;
const PACKED_SHARE_MAX = 1 / 3;

/** The end of a chain. */
export const NO_ROW = -1;

/** One revision of a key. */
export interface Row {
  readonly main: number;
  readonly sub: number;
  /** 0 on a tombstone. */
  readonly createRevision: number;
  /** 1 for the put that created the key; 0 marks a tombstone. */
  readonly version: number;
  /**
   * The length of the record in the page file. With it, a range can reserve memory for many records
   * before it reads them.
   */
  readonly recordBytes: number;
  /** The CRC32C of the record. */
  readonly checksum: number;
  /** The lease in the record, so that a list of keys need not read it. Absent or 0: no lease. */
  readonly lease?: bigint;
}

/**
 * One row for each stored revision of a key, in chunks. The rows of a key form a chain from the
 * newest to the oldest. Jump pointers shorten the search for a revision:
 *
 *   0   f64  main                 24  i32  sub
 *   8   f64  create revision      28  i32  previous: the key's row before this one, or NO_ROW
 *   16  f64  version              32  i32  depth: one more than that of the previous row
 *                                 36  i32  jump: the row of depth `depth & (depth - 1)`, or NO_ROW
 *
 * A separate array has the length and the checksum of each record, u32 each. Another has its place
 * in the page file: page, generation and start, u32 each, where page 0 means none. A chunk gets
 * that array with its first place, so a store of small values has none. In the same way, a chunk
 * gets an array of leases, i64 each, with its first row that has one.
 *
 * A jump skips as many rows as the lowest set bit of the depth says, so a search over n rows takes
 * about log(n) squared steps. Compaction may have freed the row that a jump leads to: before a
 * jump, its depth is compared with that of the oldest row. Depths wrap around at 2^32.
 */
export class RowSlab {
  readonly #floats: Float64Array[] = [];
  readonly #words: Int32Array[] = [];
  readonly #records: Uint32Array[] = [];
  readonly #places: (Uint32Array | undefined)[] = [];
  readonly #leases: (BigInt64Array | undefined)[] = [];
  /** Numbers of the chunks from which rows are allocated, and of those that were given back. */
  #current: number[] = [];
  readonly #released: number[] = [];
  #free = NO_ROW;
  /**
   * The next unused row of the newest chunk. If this is a multiple of `CHUNK_ROWS`, there is no
   * such row, and a new chunk must be added first.
   */
  #next = 0;
  /** The rows that were added and not freed, without those of retired chunks. */
  count = 0;

  get byteLength(): number {
    const chunks = this.#floats.length - this.#released.length;
    const optional = [...this.#places, ...this.#leases];
    const optionalBytes = optional.reduce((sum, array) => sum + (array?.byteLength ?? 0), 0);
    return chunks * CHUNK_ROWS * (ROW_BYTES + 4 * RECORD_WORDS) + optionalBytes;
  }

  /** Whether so few rows are in use that `packRows` should run. */
  get isSparse(): boolean {
    const { length } = this.#current;
    return length >= PACKED_CHUNKS_MIN && this.count <= PACKED_SHARE_MAX * length * CHUNK_ROWS;
  }

  /**
   * Takes all further rows from new chunks. The present rows must not be freed any more, and can be
   * read until the returned function gives their chunks back.
   */
  retireChunks(): () => void {
    const retired = this.#current;
    this.#current = [];
    this.#free = NO_ROW;
    this.#next = 0;
    this.count = 0;
    return () => {
      for (const chunk of retired) this.#setChunk(chunk, 0);
      this.#released.push(...retired);
    };
  }

  /**
   * Adds a row at the new end of the chain from `newest` to `oldest`, which are both NO_ROW if it
   * is empty.
   */
  add(content: Row, newest: number, oldest: number): number {
    const row = this.addUnlinked(content);
    this.link(row, newest, oldest);
    return row;
  }

  /** The first half of `add`: the row is in no chain yet. */
  addUnlinked(content: Row): number {
    const row = this.#allocate();
    this.count++;
    const floats = this.#floats[row >>> CHUNK_SHIFT]!;
    const words = this.#words[row >>> CHUNK_SHIFT]!;
    const at = row & CHUNK_MASK;
    floats[at * FLOATS + MAIN] = content.main;
    floats[at * FLOATS + CREATE] = content.createRevision;
    floats[at * FLOATS + VERSION] = content.version;
    words[at * WORDS + SUB] = content.sub;
    const records = this.#records[row >>> CHUNK_SHIFT]!;
    records[at * RECORD_WORDS] = content.recordBytes;
    records[at * RECORD_WORDS + 1] = content.checksum;
    this.setPlace(row, undefined);
    this.#setLease(row, content.lease ?? 0n);
    return row;
  }

  /** The second half of `add`. */
  link(row: number, newest: number, oldest: number): void {
    const words = this.#words[row >>> CHUNK_SHIFT]!;
    const at = row & CHUNK_MASK;
    words[at * WORDS + PREVIOUS] = newest;
    const depth = newest === NO_ROW ? 0 : (this.#depth(newest) + 1) | 0;
    words[at * WORDS + DEPTH] = depth;
    words[at * WORDS + JUMP] = newest === NO_ROW ? NO_ROW : this.#jumpTo(depth, newest, oldest);
  }

  setGeneration(row: number, createRevision: number, version: number): void {
    const floats = this.#floats[row >>> CHUNK_SHIFT]!;
    floats[(row & CHUNK_MASK) * FLOATS + CREATE] = createRevision;
    floats[(row & CHUNK_MASK) * FLOATS + VERSION] = version;
  }

  /** Frees the rows from `newest` back to `oldest`, which is the last of its chain. */
  freeChain(newest: number, oldest: number): void {
    this.count -= ((this.#depth(newest) - this.#depth(oldest)) | 0) + 1;
    this.setPrevious(oldest, this.#free);
    this.#free = newest;
  }

  content(row: number): Row {
    return {
      main: this.main(row),
      sub: this.sub(row),
      createRevision: this.createRevision(row),
      version: this.version(row),
      recordBytes: this.recordBytes(row),
      checksum: this.checksum(row),
      lease: this.lease(row),
    };
  }

  main(row: number): number {
    return this.#floats[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * FLOATS + MAIN]!;
  }

  createRevision(row: number): number {
    return this.#floats[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * FLOATS + CREATE]!;
  }

  version(row: number): number {
    return this.#floats[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * FLOATS + VERSION]!;
  }

  sub(row: number): number {
    return this.#words[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * WORDS + SUB]!;
  }

  recordBytes(row: number): number {
    return this.#records[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * RECORD_WORDS]!;
  }

  checksum(row: number): number {
    return this.#records[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * RECORD_WORDS + 1]!;
  }

  lease(row: number): bigint {
    return this.#leases[row >>> CHUNK_SHIFT]?.[row & CHUNK_MASK] ?? 0n;
  }

  /** Where the row's record was last seen. It may have moved since. */
  place(row: number): FilePlace | undefined {
    const places = this.#places[row >>> CHUNK_SHIFT];
    const at = (row & CHUNK_MASK) * PLACE_WORDS;
    if (places === undefined || places[at] === 0) return undefined;
    return { page: places[at]!, generation: places[at + 1]!, start: places[at + 2]! };
  }

  setPlace(row: number, place: FilePlace | undefined): void {
    const chunk = row >>> CHUNK_SHIFT;
    if (place === undefined && this.#places[chunk] === undefined) return;
    const places = (this.#places[chunk] ??= new Uint32Array(CHUNK_ROWS * PLACE_WORDS));
    const at = (row & CHUNK_MASK) * PLACE_WORDS;
    places[at] = place?.page ?? 0;
    places[at + 1] = place?.generation ?? 0;
    places[at + 2] = place?.start ?? 0;
  }

  previous(row: number): number {
    return this.#words[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * WORDS + PREVIOUS]!;
  }

  setPrevious(row: number, previous: number): void {
    this.#words[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * WORDS + PREVIOUS] = previous;
  }

  isTombstone(row: number): boolean {
    return this.version(row) === 0;
  }

  /** The oldest row after `revision` in the chain, or NO_ROW. */
  firstAfter(revision: number, newest: number, oldest: number): number {
    if (this.main(newest) <= revision) return NO_ROW;
    let row = newest;
    while (row !== oldest) {
      const jump = this.#jump(row, oldest);
      const previous = this.previous(row);
      if (jump !== NO_ROW && this.main(jump) > revision) row = jump;
      else if (this.main(previous) > revision) row = previous;
      else break;
    }
    return row;
  }

  #setLease(row: number, lease: bigint): void {
    // No 0 is written over a 0, so that the system need not back the array's unused pages.
    if (lease === 0n && this.lease(row) === 0n) return;
    const leases = (this.#leases[row >>> CHUNK_SHIFT] ??= new BigInt64Array(CHUNK_ROWS));
    leases[row & CHUNK_MASK] = lease;
  }

  #depth(row: number): number {
    return this.#words[row >>> CHUNK_SHIFT]![(row & CHUNK_MASK) * WORDS + DEPTH]!;
  }

  /** The row to which the row's jump leads; NO_ROW when that one is freed. */
  #jump(row: number, oldest: number): number {
    const words = this.#words[row >>> CHUNK_SHIFT]!;
    const at = (row & CHUNK_MASK) * WORDS;
    const depth = words[at + DEPTH]!;
    return this.#isBelow(depth & (depth - 1), oldest) ? NO_ROW : words[at + JUMP]!;
  }

  /** Finds the row to which a new row of this depth, in front of `newest`, jumps. */
  #jumpTo(depth: number, newest: number, oldest: number): number {
    const target = depth & (depth - 1);
    if (target === depth || this.#isBelow(target, oldest)) return NO_ROW;
    let row = newest;
    while (this.#depth(row) !== target) row = this.#jump(row, oldest);
    return row;
  }

  #isBelow(depth: number, oldest: number): boolean {
    return ((depth - this.#depth(oldest)) | 0) < 0;
  }

  #allocate(): number {
    if (this.#free !== NO_ROW) {
      const row = this.#free;
      this.#free = this.previous(row);
      return row;
    }
    if ((this.#next & CHUNK_MASK) === 0) {
      const chunk = this.#released.pop() ?? this.#floats.length;
      this.#setChunk(chunk, CHUNK_ROWS);
      this.#current.push(chunk);
      this.#next = chunk << CHUNK_SHIFT;
    }
    return this.#next++;
  }

  #setChunk(chunk: number, rows: number): void {
    const memory = new ArrayBuffer(rows * ROW_BYTES);
    this.#floats[chunk] = new Float64Array(memory);
    this.#words[chunk] = new Int32Array(memory);
    this.#records[chunk] = new Uint32Array(rows * RECORD_WORDS);
    this.#places[chunk] = undefined;
    this.#leases[chunk] = undefined;
  }
}
