import { EMPTY_BYTES } from "../../../common/base/index.ts";
import {
  decodeKeyValue,
  type KeyValue,
  keyValueBytes,
  writeKeyValue,
} from "../records/key-value.ts";
import { KeyValueList } from "./key-value-list.ts";
import { KEY_COST, RECORD_COST } from "../costs.ts";
import type { StoreState } from "../store-state.ts";

const BYTES_PER_NANOSECOND = 8;

/**
 * Writes the pairs of a range into its result, with or without their values. A pair without its
 * value comes from the index alone. It names its lease, as in etcd 3.5 and 3.6 but not in 3.7.3,
 * because Vitess recognizes a held lock by that.
 */
export class PairWriter {
  readonly #state: StoreState;
  readonly #keysOnly: boolean;
  readonly #bytesMax: number;
  readonly kvs: KeyValueList;

  constructor(state: StoreState, request: { keysOnly?: boolean; tag?: number; bytesMax?: number }) {
    this.#state = state;
    this.#keysOnly = request.keysOnly === true;
    this.#bytesMax = request.bytesMax ?? Number.POSITIVE_INFINITY;
    this.kvs = new KeyValueList(state.replies, request.tag);
  }

  /** How far the result is below the request's `bytesMax`. */
  get bytesLeft(): number {
    return this.#bytesMax - this.kvs.byteLength;
  }

  /**
   * Adds the pair of this row to the result, and returns the cost in nanoseconds. Throws PageMiss,
   * and has changed nothing then.
   */
  write(slot: number, row: number): number {
    if (this.#keysOnly) {
      this.#push(this.#withoutRecord(slot, row));
      return KEY_COST;
    }
    const record = this.#state.record(row);
    this.writeRecord(record);
    return this.cost(record.length);
  }

  /** Cost of finding and copying a record, in nanoseconds. */
  cost(recordBytes: number): number {
    return RECORD_COST + recordBytes / BYTES_PER_NANOSECOND;
  }

  /** Whether records are copied unchanged. */
  get isPlain(): boolean {
    return !this.#keysOnly;
  }

  writeRecord(record: Uint8Array): void {
    if (this.#keysOnly) this.#push({ ...decodeKeyValue(record), value: EMPTY_BYTES });
    else this.kvs.push(record);
  }

  #withoutRecord(slot: number, row: number): KeyValue {
    const { keys, rows } = this.#state.index;
    return {
      key: keys.key(slot),
      createRevision: rows.createRevision(row),
      modRevision: rows.main(row),
      version: rows.version(row),
      value: EMPTY_BYTES,
      lease: rows.lease(row),
    };
  }

  #push(pair: KeyValue): void {
    writeKeyValue(this.kvs.reserve(keyValueBytes(pair)), pair);
  }
}
