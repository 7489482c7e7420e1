/** Checks each commit of a database file on a simulated disk, by all that bbolt assumes. */
import { equalBytes } from "../../../src/common/base/index.ts";
import { Db, type PageSource, pageOverflow } from "../../../src/storage/bolt/index.ts";
import { assertSound, checkOf } from "../../../src/storage/bolt/testkit.ts";
import type { SimFile } from "./disk.ts";

export const PAGE_BYTES = 4096;

/**
 * Whether a write will change a meta page. A start writes both again unchanged, which is no commit:
 * the pages of the older one may be gone by then.
 */
export function isCommit(file: SimFile, path: string, at: number, bytes: Uint8Array): boolean {
  const isMeta = path.endsWith("db") && at <= PAGE_BYTES && bytes.length === PAGE_BYTES;
  return isMeta && !equalBytes(bytes, pagesOf(file, at / PAGE_BYTES));
}

/**
 * Throws if the commit of the meta page at this position breaks a rule. A file that was flawed
 * before passes, because mending takes several commits.
 */
export function checkCommit(file: SimFile, position: number): void {
  if (file.isDamaged) return;
  const meta = position / PAGE_BYTES;
  try {
    assertSound({ open: () => openDb(file, [meta, meta]) });
  } catch (error) {
    if (checkOf({ open: () => openDb(file, [1 - meta, 1 - meta]) }).flaws.length === 0) throw error;
  }
}

function pagesOf(file: SimFile, first: number, count = 1): Uint8Array {
  return file.bytes(first * PAGE_BYTES, count * PAGE_BYTES, "written");
}

/** Reads the pages of a file, without calls of the disk. */
export function sourceOf(file: SimFile): PageSource {
  const read = (id: number): Uint8Array => {
    const first = pagesOf(file, id);
    return pageOverflow(first) === 0 ? first : pagesOf(file, id, 1 + pageOverflow(first));
  };
  return { read };
}

/** Opens the database by the newer of these meta pages. */
export function openDb(file: SimFile, metas: readonly [number, number] = [0, 1]): Db {
  const [meta0, meta1] = [pagesOf(file, metas[0]), pagesOf(file, metas[1])];
  return Db.open({ source: sourceOf(file), meta0, meta1, fileSizeBytes: file.size });
}
