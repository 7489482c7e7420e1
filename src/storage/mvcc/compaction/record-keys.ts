import type { RowSlab } from "../key-index/row-slab.ts";
import { REVISION_BYTES, TOMBSTONE_BYTES, writeTombstone } from "../records/revision.ts";

const TOMBSTONE_KEY = new Uint8Array(TOMBSTONE_BYTES);
const PUT_KEY = TOMBSTONE_KEY.subarray(0, REVISION_BYTES);

/** The key of a record in the page file, as a view that is valid until the next call. */
export function recordKey(main: number, sub: number, isTombstone: boolean): Uint8Array {
  writeTombstone(TOMBSTONE_KEY, main, sub);
  return isTombstone ? TOMBSTONE_KEY : PUT_KEY;
}

/** A list of the keys of records, which outlives their rows. A key takes 12 bytes. */
export class RecordKeys {
  readonly #mains: Float64Array;
  /** `sub` for a put, and `~sub` for a tombstone. */
  readonly #subs: Int32Array;
  length = 0;

  constructor(capacity: number) {
    this.#mains = new Float64Array(capacity);
    this.#subs = new Int32Array(capacity);
  }

  add(rows: RowSlab, row: number): void {
    this.#mains[this.length] = rows.main(row);
    this.#subs[this.length++] = rows.isTombstone(row) ? ~rows.sub(row) : rows.sub(row);
  }

  main(at: number): number {
    return this.#mains[at]!;
  }

  /** A view, as from `recordKey`. */
  key(at: number): Uint8Array {
    const sub = this.#subs[at]!;
    return recordKey(this.main(at), sub < 0 ? ~sub : sub, sub < 0);
  }
}
