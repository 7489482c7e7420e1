import { assert, lookAhead, SliceBudget } from "../../../common/base/index.ts";
import { RadixSort } from "./radix-sort.ts";
import type { PairWriter } from "./pair-writer.ts";
import type { StoreState } from "../store-state.ts";

/** The cost of finding a row. With this many rows, the row is seldom in the processor's cache. */
const TAKE_COST = 1000;

/** A batch ends with the pair that reaches one of these bounds. */
const BATCH_BYTES = 64 * 1024 * 1024;
const BATCH_PAIRS = 1 << 18;

/**
 * Collects very many pairs in the order of the walk. They are read from the page file in batches,
 * and within a batch in the order of revisions, as they lie in the file: a page with ten pairs is
 * read once and not ten times. The index knows the length of each pair, and so where it belongs.
 */
export class BulkPairs {
  readonly #state: StoreState;
  readonly #writer: PairWriter;
  readonly #limit: number;
  readonly #budget = new SliceBudget();
  readonly #rows: Int32Array;
  /** Revisions, by which the batch is sorted. */
  readonly #mains: Float64Array;
  readonly #subs: Float64Array;
  #subMax = 0;
  /** Where the frame of each pair begins in the bytes of the batch. */
  readonly #starts: Uint32Array;
  #length = 0;
  #bytes = 0;
  #taken = 0;
  #batch: { sort: RadixSort; target: Uint8Array; written: number } | undefined;
  more = false;

  /** `expected`: about how many pairs there are. The memory for a batch depends on it. */
  constructor(state: StoreState, writer: PairWriter, limit: number, expected: number) {
    this.#state = state;
    this.#writer = writer;
    this.#limit = limit;
    const pairsMax = Math.min(BATCH_PAIRS, limit, expected);
    this.#rows = new Int32Array(pairsMax);
    this.#mains = new Float64Array(pairsMax);
    this.#subs = new Float64Array(pairsMax);
    this.#starts = new Uint32Array(pairsMax);
  }

  /**
   * Whether the limit is reached. Call this only when the walk has found a further pair: if that
   * pair does not fit, `more` becomes true.
   */
  isFull(): boolean {
    this.more = this.#taken === this.#limit || this.#bytes >= this.#writer.bytesLeft;
    return this.more;
  }

  /** Whether the batch must be written before the next pair. */
  get isBatchFull(): boolean {
    return this.#length === this.#rows.length || this.#bytes >= BATCH_BYTES;
  }

  /** Adds a pair to the batch, without reading its record yet. Returns the cost in nanoseconds. */
  take(_slot: number, row: number): number {
    const { rows } = this.#state.index;
    this.#rows[this.#length] = row;
    this.#mains[this.#length] = rows.main(row);
    this.#subs[this.#length] = rows.sub(row);
    this.#subMax = Math.max(this.#subMax, rows.sub(row));
    this.#starts[this.#length++] = this.#bytes;
    this.#bytes += this.#writer.kvs.frameBytes(rows.recordBytes(row));
    this.#taken++;
    return TAKE_COST;
  }

  /** Writes a slice of the batch. Returns true when all of it is written. */
  finish(): boolean {
    if (this.#length === 0) return true;
    this.#batch ??= {
      sort: new RadixSort(this.#length, [
        { values: this.#mains, max: this.#state.index.newestMain },
        { values: this.#subs, max: this.#subMax },
      ]),
      target: this.#writer.kvs.reserveFrames(this.#bytes, this.#length),
      written: 0,
    };
    if (!this.#batch.sort.step() || !this.#write(this.#batch)) return false;
    this.#batch = undefined;
    this.#length = 0;
    this.#bytes = 0;
    return true;
  }

  #write(batch: { sort: RadixSort; target: Uint8Array; written: number }): boolean {
    const order = batch.sort.items;
    try {
      for (; batch.written < order.length; batch.written++) {
        if (this.#budget.isSpent()) return false;
        this.#budget.spend(this.#writer.cost(this.#writeOne(order[batch.written]!, batch.target)));
      }
    } catch (error) {
      const following = order.subarray(batch.written + 1);
      throw lookAhead(error, following, (item) => this.#state.record(this.#rows[item]!));
    }
    return true;
  }

  /** Reads one record, and copies it to its place in `target`. Returns the length of the record. */
  #writeOne(item: number, target: Uint8Array): number {
    const row = this.#rows[item]!;
    const record = this.#state.record(row);
    assert(
      record.length === this.#state.index.rows.recordBytes(row),
      "a record is as long as the index says",
    );
    this.#writer.kvs.writeFrame(target, this.#starts[item]!, record);
    return record.length;
  }
}
