import { assert } from "../../common/base/index.ts";
import { keyOfRecordAt } from "./records/key-value.ts";

const ENTRY_WORDS = 4;
/** A table has 256 KiB: the allocator gives blocks of this size back to the system. */
const TABLE_ENTRIES = (256 * 1024) / (4 * ENTRY_WORDS);

const DELETE = 1;
const CREATE = 2;

/**
 * The changes of one transaction in order. The position of a change is its sub revision. A
 * change is four words:
 *
 *   chunk, start in the chunk, length, flags
 *
 * Records are not copied. They stay in the chunks of memory that `Bucket.reserve` gave them, and
 * are intact for as long as the list has them:
 *
 * 1. bolt neither changes nor reuses reserved memory before it has made its next commit.
 * 2. No commit is made while an entry is being applied, even in slices, since the file would have
 *    half of that entry. A member commits between the batches of `Applier`.
 * 3. `State` publishes and clears the list in the same call that ends the transaction.
 * 4. Whoever needs a change after its publication has made a copy.
 */
export class ChangeList {
  revision = 0;
  /** The length of all records together. */
  bytes = 0;
  #length = 0;
  readonly #tables: Uint32Array[] = [];
  readonly #chunks: Uint8Array[] = [];
  /** The buffer of the last chunk. Consecutive records mostly share it. */
  #buffer: ArrayBufferLike | undefined;

  get length(): number {
    return this.#length;
  }

  /**
   * Removes all changes, and frees the memory of a large transaction. Call this as soon as the
   * changes are published: while that memory is held, the next transaction may be refused.
   */
  clear(revision: number): void {
    this.revision = revision;
    this.#length = this.bytes = 0;
    if (this.#tables.length > 1) this.#tables.length = 1;
    while (this.#chunks.length > 0) this.#chunks.pop();
    this.#buffer = undefined;
  }

  addPut(record: Uint8Array, options: { isCreate: boolean }): void {
    this.#add(record, options.isCreate ? CREATE : 0);
  }

  addDelete(record: Uint8Array): void {
    this.#add(record, DELETE);
  }

  /** A view of the changed key. */
  key(i: number): Uint8Array {
    return keyOfRecordAt(this.#chunks[this.#word(i, 0)]!, this.#word(i, 1));
  }

  /**
   * A view of the stored record: a whole KeyValue for a put, a KeyValue with only its key for a
   * delete.
   */
  keyValue(i: number): Uint8Array {
    const start = this.#word(i, 1);
    return this.#chunks[this.#word(i, 0)]!.subarray(start, start + this.#word(i, 2));
  }

  /** The length of `keyValue(i)`. */
  recordBytes(i: number): number {
    return this.#word(i, 2);
  }

  isDelete(i: number): boolean {
    return (this.#word(i, 3) & DELETE) !== 0;
  }

  /** Whether this is a put of a key that did not exist. */
  isCreate(i: number): boolean {
    return (this.#word(i, 3) & CREATE) !== 0;
  }

  #word(i: number, word: number): number {
    assert(i >= 0 && i < this.#length, "no such change");
    return this.#tables[Math.floor(i / TABLE_ENTRIES)]![(i % TABLE_ENTRIES) * ENTRY_WORDS + word]!;
  }

  #add(record: Uint8Array, flags: number): void {
    const { buffer } = record;
    if (buffer !== this.#buffer) this.#chunks.push(new Uint8Array(buffer));
    this.#buffer = buffer;
    this.bytes += record.length;
    const i = this.#length++;
    const index = Math.floor(i / TABLE_ENTRIES);
    if (index === this.#tables.length) {
      this.#tables.push(new Uint32Array(TABLE_ENTRIES * ENTRY_WORDS));
    }
    const table = this.#tables[index]!;
    const at = (i % TABLE_ENTRIES) * ENTRY_WORDS;
    table[at] = this.#chunks.length - 1;
    table[at + 1] = record.byteOffset;
    table[at + 2] = record.length;
    table[at + 3] = flags;
  }
}
