/**
 * CRC32C (Castagnoli, reflected polynomial 0x82F63B78), which etcd's log, snapshots and hashes use.
 * Eight table lookups process eight bytes at a time; long inputs are folded first.
 */
import { viewBytes } from "../bytes.ts";
import { FOLD_BYTES_MAX, CrcFolder } from "./crc32c-fold.ts";

/** For shorter inputs, the copy into WebAssembly costs more than it saves. */
const COPIED_BYTES_MIN = 192;

/**
 * The entry at `256 * k + byte` is the CRC register after that byte followed by k zero bytes. The
 * tables are built on first use, because the loops start V8's optimizing compiler. A program
 * without checksums saves that compiler's memory.
 */
let madeTables: Int32Array | undefined;

/** Created for the first long input; false if WebAssembly, or memory for it, is not available. */
let folder: CrcFolder | false | undefined;

/**
 * Continues `previous` (a finished checksum, 0 to begin) over `bytes[start, end)`.
 * Returns an unsigned 32-bit number. Go's `crc32.Update(previous, castagnoli, bytes)`.
 */
export function crc32c(previous: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  let register = ~previous;
  let at = start;
  while (end - at >= COPIED_BYTES_MIN && (folder ??= newFolder()) !== false) {
    const length = Math.min(end - at, FOLD_BYTES_MAX);
    register = folder.update(
      register,
      length === bytes.length ? bytes : viewBytes(bytes, at, length),
    );
    at += length;
  }
  return ~byTables(register, bytes, at, end) >>> 0;
}

function newFolder(): CrcFolder | false {
  try {
    return new CrcFolder((madeTables ??= makeTables()));
  } catch {
    return false;
  }
}

function byTables(register: number, bytes: Uint8Array, start: number, end: number): number {
  const tables = (madeTables ??= makeTables());
  let crc = register;
  let i = start;
  for (const last = end - 7; i < last; i += 8) {
    crc ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    crc =
      tables[0x300 | bytes[i + 4]!]! ^
      tables[0x200 | bytes[i + 5]!]! ^
      tables[0x100 | bytes[i + 6]!]! ^
      tables[bytes[i + 7]!]! ^
      tables[0x700 | (crc & 0xff)]! ^
      tables[0x600 | ((crc >>> 8) & 0xff)]! ^
      tables[0x500 | ((crc >>> 16) & 0xff)]! ^
      tables[0x400 | (crc >>> 24)]!;
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ tables[(crc ^ bytes[i]!) & 0xff]!;
  return crc;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256]!;
    tables[at] = (before >>> 8) ^ tables[before & 0xff]!;
  }
  return tables;
}
