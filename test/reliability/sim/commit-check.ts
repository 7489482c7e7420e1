/** Checks each commit of a database file on a simulated disk, by all that bbolt assumes. */
import { Db, pageOverflow, readMeta } from "../../../src/storage/bolt/index.ts";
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
  // A start writes both metas again, unchanged. The pages of the older one may be gone by then.
  if (isOlder(file, meta)) return;
  try {
    assertSound({ open: () => openDb(file, [meta, meta]) });
  } catch (error) {
    if (checkOf({ open: () => openDb(file, [1 - meta, 1 - meta]) }).flaws.length === 0) throw error;
  }
}

function isOlder(file: SimFile, meta: number): boolean {
  const [own, other] = [readMeta(pagesOf(file, meta)), readMeta(pagesOf(file, 1 - meta))];
  return typeof own !== "string" && typeof other !== "string" && own.txid < other.txid;
}

function pagesOf(file: SimFile, first: number, count = 1): Uint8Array {
  const bytes = new Uint8Array(count * PAGE_BYTES);
  file.read(bytes, first * PAGE_BYTES);
  return bytes;
}

/** Opens the database by the newer of these meta pages. Its reads are no calls of the disk. */
export function openDb(file: SimFile, metas: readonly [number, number] = [0, 1]): Db {
  const read = (id: number): Uint8Array => {
    const first = pagesOf(file, id);
    return pageOverflow(first) === 0 ? first : pagesOf(file, id, 1 + pageOverflow(first));
  };
  const [meta0, meta1] = [pagesOf(file, metas[0]), pagesOf(file, metas[1])];
  return Db.open({ source: { read }, meta0, meta1, fileSizeBytes: file.size });
}
