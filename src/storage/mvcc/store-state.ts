import { Arena } from "../../common/base/index.ts";
import { type Bucket, Lookup } from "../bolt/index.ts";
import { StoreCounters } from "./counters.ts";
import { KeyIndex } from "./key-index/key-index.ts";
import { StoreError } from "./records/errors.ts";
import { REVISION_BYTES, writeRevision } from "./records/revision.ts";

/** Why a read or a compaction at a revision is refused: names of errors in `proto`. */
export type RevisionRefusal = "compacted" | "futureRev";

/** Revision keys come in ascending order, so pages can be filled nearly completely. */
const RECORDS_FILL_PERCENT = 0.9;

/** An unfinished read, and the revision that it needs. */
interface Pin {
  readonly revision: number;
  onEnd: (() => void)[] | undefined;
}

/** What the parts of the store share: revisions, index and records. */
export class StoreState {
  readonly index = new KeyIndex();
  counters = new StoreCounters();
  /** Records by revision key. Each is an encoded KeyValue. */
  readonly records: Bucket;
  /**
   * The bucket `meta`, which has the revisions of the last scheduled and the last finished
   * compaction.
   */
  readonly meta: Bucket;
  /** Main revision of the last finished transaction. */
  currentRevision = 1;
  /** The history is complete from here on. -1: never compacted. */
  compactedRevision = -1;
  /** Memory for replies until they are sent. */
  readonly replies = new Arena();
  readonly #pins: Pin[] = [];
  readonly #key = new Uint8Array(REVISION_BYTES);
  readonly #lookup: Lookup;

  constructor(buckets: { key: Bucket; meta: Bucket }) {
    this.records = buckets.key;
    this.records.fillPercent = RECORDS_FILL_PERCENT;
    this.meta = buckets.meta;
    this.#lookup = new Lookup(this.records.tree);
  }

  /** The revision to read at. `asked` is the request's; 0 or less means `current`. */
  revisionFor(asked: number, current: number): number | RevisionRefusal {
    if (asked > current) return "futureRev";
    const revision = asked <= 0 ? current : asked;
    return revision < this.compactedRevision ? "compacted" : revision;
  }

  /** The encoded pair of a row that is not a tombstone: a view until the next read or write. */
  record(row: number): Uint8Array {
    return this.#lookup.get(this.#keyOf(row)) ?? this.#missing(row);
  }

  #keyOf(row: number): Uint8Array {
    const { rows } = this.index;
    writeRevision(this.#key, rows.main(row), rows.sub(row));
    return this.#key;
  }

  #missing(row: number): never {
    const { rows } = this.index;
    throw new StoreError(`the record of revision ${rows.main(row)}.${rows.sub(row)} is missing`);
  }

  /** Prevents compactions at later revisions from starting, until `unpin`. */
  pin(revision: number): Pin {
    const pin = { revision, onEnd: undefined };
    this.#pins.push(pin);
    return pin;
  }

  unpin(pin: Pin): void {
    this.#pins.splice(this.#pins.indexOf(pin), 1);
    if (pin.onEnd !== undefined) for (const ended of pin.onEnd) ended();
  }

  /** Calls `work` when the reads that are unfinished now have ended. */
  afterReads(work: () => void): void {
    let left = this.#pins.length;
    if (left === 0) return work();
    for (const pin of this.#pins) (pin.onEnd ??= []).push(() => --left === 0 && work());
  }

  /** Whether any read is unfinished. */
  get isPinned(): boolean {
    return this.#pins.length > 0;
  }

  /** Whether an unfinished read needs what compaction at `revision` removes. */
  isPinnedBefore(revision: number): boolean {
    return this.#pins.some((pin) => pin.revision < revision);
  }
}
