import {
  anyTextToBytes,
  bytesToAnyText,
  ChecksumTotal,
  compareBytes,
  copyBytes,
  retry,
  SliceBudget,
  type Slices,
} from "../../common/base/index.ts";
import {
  decodeMessage,
  encodeMessage,
  type Init,
  type Schema,
  withAnyText,
} from "../../wire/proto/index.ts";
import type { Bucket } from "../../storage/bolt/index.ts";

/** Nanoseconds for reading or writing one record. */
const RECORD_COST = 5000;

/** The users, or the roles: a bucket of messages under their names, with a copy in memory. */
export class Records<T extends { readonly name: Uint8Array }> {
  /** The total of the checksums of all records. */
  readonly digest = new ChecksumTotal();
  readonly #checksumOf: (record: T) => number;
  readonly #bucket: Bucket;
  readonly #schema: Schema<T>;
  readonly #byName = new Map<string, T>();
  readonly #budget = new SliceBudget();

  constructor(bucket: Bucket, schema: Schema<T>, checksumOf: (record: T) => number) {
    this.#checksumOf = checksumOf;
    this.#bucket = bucket;
    this.#schema = withAnyText(schema);
  }

  *restore(): Slices<void> {
    const cursor = this.#bucket.cursor();
    let found = yield* retry(() => cursor.first());
    while (found) {
      yield* this.#keep(cursor.value);
      found = yield* retry(() => cursor.next());
    }
  }

  get(name: string): T | undefined {
    return this.#byName.get(name);
  }

  all(): Iterable<T> {
    return this.#byName.values();
  }

  names(): string[] {
    return sortedNames([...this.#byName.keys()]);
  }

  *put(record: T): Slices<void> {
    const encoded = encodeMessage(this.#schema, record as Init<T>);
    yield* retry(() => this.#bucket.put(record.name, encoded));
    yield* this.#keep(encoded);
  }

  *delete(name: string): Slices<void> {
    yield* retry(() => this.#bucket.delete(anyTextToBytes(name)));
    this.#subtract(name);
    this.#byName.delete(name);
  }

  #subtract(name: string): void {
    const record = this.#byName.get(name);
    if (record !== undefined) this.digest.remove(this.#checksumOf(record));
  }

  /** Decodes a copy, because the bytes of a message are views of a page or of a log entry. */
  *#keep(encoded: Uint8Array): Slices<void> {
    const record = decodeMessage(this.#schema, copyBytes(encoded));
    const name = bytesToAnyText(record.name);
    this.#subtract(name);
    this.#byName.set(name, record);
    this.digest.add(this.#checksumOf(record));
    this.#budget.spend(RECORD_COST);
    if (this.#budget.isSpent()) yield undefined;
  }
}

/** Sorts by UTF-8 bytes, as Go does. JavaScript's own order differs above U+FFFF. */
export function sortedNames(names: readonly string[]): string[] {
  return names.map(anyTextToBytes).sort(compareBytes).map(bytesToAnyText);
}
