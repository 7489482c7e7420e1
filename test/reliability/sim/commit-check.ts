/** Checks each commit of a database file on a simulated disk, by all that bbolt assumes. */
import { Db, pageOverflow } from "../../../src/storage/bolt/index.ts";
import { assertSound, checkOf } from "../../../src/storage/bolt/testkit.ts";
import type { SimFile } from "./disk.ts";

const PAGE_BYTES = 4096;

/**
 * Call this after each write. Throws if that was a meta page, and its commit breaks a rule. A file
 * that was flawed before passes, because mending takes several commits.
 */
export function checkCommit(file: SimFile, path: string, position: number, length: number): void {
  const isMeta = path.endsWith("db") && position <= PAGE_BYTES && length === PAGE_BYTES;
  if (!isMeta || file.isDamaged) return;
  const meta = position / PAGE_BYTES;
  try {
    assertSound({ open: () => openDb(file, [meta, meta]) });
  } catch (error) {
    if (checkOf({ open: () => openDb(file, [1 - meta, 1 - meta]) }).flaws.length === 0) throw error;
  }
}

/** Opens the database by the newer of these meta pages. Its reads are no calls of the disk. */
export function openDb(file: SimFile, metas: readonly [number, number] = [0, 1]): Db {
  const pages = (first: number, count = 1): Uint8Array => {
    const bytes = new Uint8Array(count * PAGE_BYTES);
    file.read(bytes, first * PAGE_BYTES);
    return bytes;
  };
  const read = (id: number): Uint8Array => {
    const first = pages(id);
    return pageOverflow(first) === 0 ? first : pages(id, 1 + pageOverflow(first));
  };
  const [meta0, meta1] = [pages(metas[0]), pages(metas[1])];
  return Db.open({ source: { read }, meta0, meta1, fileSizeBytes: file.size });
}
