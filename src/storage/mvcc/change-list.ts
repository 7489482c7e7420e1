import { allocBytes, assert, spareMemory } from "../../common/base/index.ts";
import { keyOfRecordAt } from "./records/key-value.ts";

const CHUNK_BYTES = 256 * 1024;
const ENTRY_WORDS = 4;
/** A table is as large as a chunk: the allocator gives blocks of this size back to the system. */
const TABLE_ENTRIES = CHUNK_BYTES / (4 * ENTRY_WORDS);

const DELETE = 1;
const CREATE = 2;

/**
 * The changes of one transaction in order. The position of a change is its sub revision. Records
 * are copied into chunks, which the next transaction reuses. A change is four words:
 *
 *   chunk, start in the chunk, length, flags
 */
export class ChangeList {
  revision = 0;
  #length = 0;
  readonly #tables: Uint32Array[] = [];
  readonly #chunks: Uint8Array[] = [allocBytes(CHUNK_BYTES)];
  #chunk = 0;
  #used = 0;

  get length(): number {
    return this.#length;
  }

  /**
   * Removes all changes, and frees the memory of a large transaction. Call this as soon as the
   * changes are published: while that memory is held, the next transaction may be refused.
   */
  clear(revision: number): void {
    this.revision = revision;
    this.#length = 0;
    this.#used = 0;
    if (this.#tables.length > 1) this.#tables.length = 1;
    for (; this.#chunk > 0; this.#chunk--) spareMemory.give(this.#chunks.pop()!);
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
    const start = this.#reserve(record.length);
    this.#chunks[this.#chunk]!.set(record, start);
    const i = this.#length++;
    const index = Math.floor(i / TABLE_ENTRIES);
    if (index === this.#tables.length) {
      this.#tables.push(new Uint32Array(TABLE_ENTRIES * ENTRY_WORDS));
    }
    const table = this.#tables[index]!;
    const at = (i % TABLE_ENTRIES) * ENTRY_WORDS;
    table[at] = this.#chunk;
    table[at + 1] = start;
    table[at + 2] = record.length;
    table[at + 3] = flags;
  }

  #reserve(length: number): number {
    if (this.#used + length > this.#chunks[this.#chunk]!.length) {
      this.#chunks.push(spareMemory.take(Math.max(length, CHUNK_BYTES)));
      this.#chunk++;
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += length;
    return start;
  }
}
