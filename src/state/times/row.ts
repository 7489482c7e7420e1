/**
 * A row has the origins of consecutive revisions. Its key is the first of them, as a u64be. Its
 * value is a byte with the version, 1, and then for each revision:
 *
 *   varint  4 · |step| + 2 · (step < 0) + (another source follows). The step is the time in
 *           milliseconds less that of the revision before; the first is the time itself.
 *   varint  if another source follows: its number, counted in the order of their first use
 *   ...     if that is its first use: the cause, the length of the author (varints), the author
 *
 * So a revision takes one byte within 31 ms of the one before, two within 4 s, and three within 8
 * minutes, and one more if its source is not the same.
 */
import { anyTextToBytes, bytesToAnyText } from "../../common/base/index.ts";
import { ProtoError, Reader, Writer } from "../../wire/proto/index.ts";

const VERSION = 1;
const KEY_BYTES = 8;

/** A row ends at either bound. Longer rows repeat fewer names, shorter ones are decoded sooner. */
const REVISIONS_MAX = 256;
const BYTES_MAX = 2048;

/** Who or what has made a revision. */
interface Source {
  /** A user; empty without authentication, and for a lease that has expired. */
  readonly author: string;
  /** One of `api.CAUSE`. */
  readonly cause: number;
}

export interface Origin extends Source {
  /** Milliseconds since 1970, above 0 and below 2^49. */
  readonly timeMs: number;
}

/** What memory has of each row. */
export interface Row {
  /** Revisions. */
  readonly first: number;
  readonly last: number;
  /** A clock can go back, so these need not be the times of `first` and `last`. */
  readonly minMs: number;
  readonly maxMs: number;
}

/** A row that grows. */
export class RowWriter {
  readonly row: { -readonly [Field in keyof Row]: number };
  readonly #bytes = new Writer(512);
  readonly #sources: Source[] = [];
  #source: Source | undefined;
  #timeMs = 0;

  constructor(first: number, origin: Origin) {
    this.row = { first, last: first - 1, minMs: origin.timeMs, maxMs: origin.timeMs };
    this.#bytes.varint(VERSION);
    this.add(origin);
  }

  get isFull(): boolean {
    return this.row.last - this.row.first + 1 >= REVISIONS_MAX || this.#bytes.length >= BYTES_MAX;
  }

  /** The value of the row: a view until the next `add`. */
  get value(): Uint8Array {
    return this.#bytes.view();
  }

  /** Adds the next revision. */
  add(origin: Origin): void {
    const { row } = this;
    const { timeMs } = origin;
    const step = timeMs - this.#timeMs;
    const isOther = this.#source === undefined || !isSame(this.#source, origin);
    this.#bytes.varint(4 * Math.abs(step) + (step < 0 ? 2 : 0) + (isOther ? 1 : 0));
    if (isOther) this.#writeSource(origin);
    this.#timeMs = timeMs;
    row.last++;
    if (timeMs < row.minMs) row.minMs = timeMs;
    if (timeMs > row.maxMs) row.maxMs = timeMs;
  }

  #writeSource(source: Source): void {
    const known = this.#sources.findIndex((other) => isSame(other, source));
    this.#source = source;
    this.#bytes.varint(known < 0 ? this.#sources.length : known);
    if (known >= 0) return;
    const author = anyTextToBytes(source.author);
    this.#sources.push(source);
    this.#bytes.varint(source.cause);
    this.#bytes.varint(author.length);
    this.#bytes.raw(author);
  }
}

function isSame(a: Source, b: Source): boolean {
  return a.author === b.author && a.cause === b.cause;
}

/** The origins in a row's value. A row of another version, or a damaged one, has none. */
export function decodeRow(value: Uint8Array): Origin[] {
  if (value[0] !== VERSION) return [];
  try {
    return readOrigins(new Reader(value, 1));
  } catch (error) {
    if (error instanceof ProtoError) return [];
    throw error;
  }
}

function readOrigins(reader: Reader): Origin[] {
  const origins: Origin[] = [];
  const sources: Source[] = [];
  let source: Source | undefined;
  let timeMs = 0;
  while (reader.at < reader.end) {
    const head = reader.uint();
    timeMs += Math.floor(head / 4) * (head % 4 >= 2 ? -1 : 1);
    if (head % 2 === 1) {
      const number = reader.uint();
      if (number === sources.length) {
        sources.push({ cause: reader.uint(), author: bytesToAnyText(reader.view()) });
      }
      source = sources[number];
    }
    if (source === undefined || !isTime(timeMs)) return reader.fail("a row is damaged");
    origins.push({ timeMs, author: source.author, cause: source.cause });
  }
  return origins;
}

/** Whether a row can hold this time. */
export function isTime(timeMs: number): boolean {
  return timeMs > 0 && timeMs < 2 ** 49;
}

export function rowKey(first: number): Uint8Array {
  const key = new Uint8Array(KEY_BYTES);
  new DataView(key.buffer).setBigUint64(0, BigInt(first));
  return key;
}

/** The row that is stored under this key; undefined if this version cannot read it. */
export function readRow(key: Uint8Array, value: Uint8Array): Row | undefined {
  const origins = key.length === KEY_BYTES ? decodeRow(value) : [];
  if (origins.length === 0) return undefined;
  const first = Number(new DataView(key.buffer, key.byteOffset).getBigUint64(0));
  let minMs = Number.POSITIVE_INFINITY;
  let maxMs = 0;
  for (const { timeMs } of origins) {
    minMs = Math.min(minMs, timeMs);
    maxMs = Math.max(maxMs, timeMs);
  }
  return { first, last: first + origins.length - 1, minMs, maxMs };
}
