import type { KeyValueReader } from "./key-value.ts";

/** What some records of one revision take. */
export interface RecordsSize {
  readonly revision: number;
  /** The number of puts and tombstones, and their encoded length. */
  readonly records: number;
  readonly bytes: number;
  /** The number of keys that the puts have created, and their length. */
  readonly newKeys: number;
  readonly newKeyBytes: number;
}

/** What a leaf needs beside a record: its element, and its revision key. */
const RECORD_OVERHEAD_BYTES = 16 + 17;

/** What a record of this length takes in the page file at least. */
export function storedBytes(recordBytes: number): number {
  return RECORD_OVERHEAD_BYTES + recordBytes;
}

/** The size of one record, which `pair` has just read. */
export function sizeOfRecord(
  revision: number,
  record: Uint8Array,
  pair: KeyValueReader,
): RecordsSize {
  const newKeys = pair.version === 1 ? 1 : 0;
  return {
    revision,
    records: 1,
    bytes: record.length,
    newKeys,
    newKeyBytes: newKeys * pair.keyLength,
  };
}

/**
 * Hears of each record that a restore finds (1), and of each that a compaction is about to remove
 * (-1). If it throws PageMiss, it is called again for the same record.
 */
export type RecordCounter = (size: RecordsSize, sign: 1 | -1) => void;
