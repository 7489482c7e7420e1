/** Measures a database file, to show that a history has done what it is meant to do. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { readMeta } from "../../../../src/storage/bolt/index.ts";
import { childPage, isLeafPage, pageCount } from "../../../../src/storage/bolt/page.ts";
import { ImageSource } from "../../../../src/storage/bolt/testkit.ts";

export interface Pages {
  /** The depth of each bucket that is not inline, with its leaves. */
  readonly levels: ReadonlyMap<string, number>;
  /** A checksum of each branch and leaf of these buckets, by page number. */
  readonly checksums: ReadonlyMap<number, number>;
}

/** The file must be intact, and no server may run on it. */
export function readPages(path: string): Pages {
  const bytes = readFileSync(path);
  const meta = readMeta(bytes);
  assert.ok(typeof meta !== "string", "the first meta page is valid");
  const file = new ImageSource(bytes, meta.pageSize);
  const levels = new Map<string, number>();
  const checksums = new Map<number, number>();
  const visit = (bucket: string, id: number, level: number): void => {
    const page = file.read(id);
    checksums.set(id, crc32(page));
    if (isLeafPage(page)) levels.set(bucket, level);
    else for (let i = 0; i < pageCount(page); i++) visit(bucket, childPage(page, i), level + 1);
  };
  const db = file.open();
  for (const name of db.bucketNames()) {
    const { root } = db.bucket(name).tree;
    if (typeof root === "number") visit(name, root, 1);
  }
  return { levels, checksums };
}

/** The share of the branches and leaves of `before` that are free or have other bytes `after`. */
export function rewrittenShare({ before, after }: { before: Pages; after: Pages }): number {
  const rewritten = [...before.checksums].filter(([id, sum]) => after.checksums.get(id) !== sum);
  return rewritten.length / before.checksums.size;
}
