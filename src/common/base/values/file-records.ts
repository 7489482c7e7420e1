/**
 * A file record is a key that says something about the file of another key. For example, the key
 * `shop/run.sh/.quord-executable-1/` says that the file of `shop/run.sh` is executable. The number
 * is the version of the record.
 *
 * A record begins with its file's key, so every prefix that has the file also has the record. That
 * is how permissions, stages, history and backups carry it. Its value is empty and its key ends in
 * a slash, as with a folder marker, which many other programs skip. A record is no setting.
 */
import { bytesToKey, concatBytes, textToBytes } from "../bytes.ts";

const RECORD_START = "/.quord-";
const EXECUTABLE = "/.quord-executable-1/";
const ANY_RECORD = /\/\.quord-[a-z]+-\d+\/$/;
const SLASH = 0x2f;

/** Also true for a record of a kind or version that this program does not know. */
export function isFileRecord(key: string | Uint8Array): boolean {
  if (typeof key === "string") return ANY_RECORD.test(key);
  return key.at(-1) === SLASH && ANY_RECORD.test(bytesToKey(key));
}

/** The key of the file that a record of any kind belongs to; undefined for any other key. */
export function fileOfRecord(record: Uint8Array): Uint8Array | undefined {
  if (!isFileRecord(record)) return undefined;
  return record.subarray(0, bytesToKey(record).lastIndexOf(RECORD_START));
}

/** How all records of a file begin. Other keys may begin so too, which `fileOfRecord` tells. */
export function recordPrefixOf(file: Uint8Array): Uint8Array {
  return concatBytes([file, textToBytes(RECORD_START)]);
}

/** The key of the record which says that the file of `key` is executable. */
export function executableRecordOf(key: string): string {
  return key + EXECUTABLE;
}

/** The key of the file that a record makes executable; undefined for any other key. */
export function executableFileOf(record: string): string | undefined {
  return record.endsWith(EXECUTABLE) ? record.slice(0, -EXECUTABLE.length) : undefined;
}
