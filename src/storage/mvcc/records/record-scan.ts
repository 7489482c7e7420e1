import { EMPTY_BYTES } from "../../../common/base/index.ts";
import type { Cursor, FilePlace } from "../../bolt/index.ts";
import { KeyValueReader } from "./key-value.ts";
import { type RecordsSize, sizeOfRecord } from "./records-size.ts";
import {
  checkRevision,
  isTombstone,
  REVISION_BYTES,
  readMain,
  readSub,
  writeRevision,
} from "./revision.ts";
import type { StoreState } from "../store-state.ts";

/**
 * Reads the finished history record by record, in the order of revisions. Between two calls other
 * records may be written or compacted: the scan goes on after the revision that it read last.
 * The views of a record are valid until anything else is read or written.
 */
export class RecordScan {
  readonly #state: StoreState;
  readonly #cursor: Cursor;
  readonly #seekKey = new Uint8Array(REVISION_BYTES);
  readonly #reader = new KeyValueReader();
  /** The version of the bucket for which the cursor is valid. */
  #placedAt = -1;
  /** The revision at which the scan goes on when the cursor is placed again. */
  #nextMain: number;
  #nextSub = 0;
  #recordKey: Uint8Array = EMPTY_BYTES;
  #record: Uint8Array = EMPTY_BYTES;

  readonly #last: number | undefined;

  /**
   * The scan begins at the main revision `fromMain`, and ends with `last`, inclusive. Without
   * `last`, it ends with whatever revision is current when it gets there.
   */
  constructor(state: StoreState, fromMain: number, last?: number) {
    this.#state = state;
    this.#last = last;
    this.#cursor = state.records.cursor({ passing: true });
    this.#nextMain = fromMain;
  }

  /**
   * Moves to the next record. False at the end of the finished history; later there may be more.
   * Throws PageMiss, and then has not moved; RevisionError or StoreError when the page file is
   * damaged.
   */
  next(): boolean {
    const isThere = this.#move();
    const key = isThere ? this.#cursor.key : EMPTY_BYTES;
    if (isThere) checkRevision(key);
    if (!isThere || readMain(key) > (this.#last ?? this.#state.currentRevision)) {
      this.#placedAt = -1;
      return false;
    }
    this.#recordKey = key;
    this.#record = this.#cursor.value;
    this.#reader.read(this.#record);
    this.#nextMain = readMain(key);
    this.#nextSub = readSub(key) + 1;
    return true;
  }

  get main(): number {
    return this.#nextMain;
  }

  get sub(): number {
    return this.#nextSub - 1;
  }

  get tombstone(): boolean {
    return isTombstone(this.#recordKey);
  }

  /** Whether this is a put of a key that did not exist. */
  get isCreate(): boolean {
    return !this.tombstone && this.#reader.createRevision === this.#nextMain;
  }

  /** What the record takes. Unlike the views, the result stays valid. */
  get size(): RecordsSize {
    return sizeOfRecord(this.main, this.#record, this.#reader);
  }

  /** The revision key under which the record is stored. */
  get recordKey(): Uint8Array {
    return this.#recordKey;
  }

  /** The record (of a tombstone: only its key). */
  get keyValue(): Uint8Array {
    return this.#record;
  }

  /** Where the record lies in the page file, if it can be read by its place. */
  get place(): FilePlace | undefined {
    return this.#cursor.place;
  }

  /** The client's key. */
  get key(): Uint8Array {
    return this.#reader.key;
  }

  /** The fields of the record. */
  get pair(): KeyValueReader {
    return this.#reader;
  }

  #move(): boolean {
    const { version } = this.#state.records.tree;
    if (this.#placedAt === version) return this.#cursor.next();
    writeRevision(this.#seekKey, this.#nextMain, this.#nextSub);
    const isThere = this.#cursor.seek(this.#seekKey);
    this.#placedAt = version;
    return isThere;
  }
}
