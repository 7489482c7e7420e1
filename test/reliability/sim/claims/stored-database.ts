/** Reads the commits of a database file on a simulated disk. */
import type { EntryId } from "../../../../src/consensus/raft/types.ts";
import { storedIndexOf, storedTermOf } from "../../../../src/state/apply/stored-position.ts";
import { Db, readMeta } from "../../../../src/storage/bolt/index.ts";
import { META_PAGES } from "../../../../src/storage/bolt/meta.ts";
import { pagesInUse } from "../../../../src/storage/bolt/testkit.ts";
import { PAGE_BYTES, sourceOf } from "../commit-check.ts";
import type { SimFile, View } from "../disk.ts";

/** Only the meta page's first sector has content. */
const META_BYTES = 512;

export interface StoredCommit {
  /** The pages of its trees, without the meta pages. */
  readonly pages: readonly number[];
  /** The last entry of the log that it contains. */
  readonly position: EntryId;
}

/** By file, root page and checksum. So the two meta pages of a snapshot give the same object. */
const known = new WeakMap<SimFile, Map<string, StoredCommit>>();

/** The commit with which a start would open this view, if it had only these meta pages. */
export function newestCommit(
  file: SimFile,
  view: View,
  metaPages: readonly number[] = [0, 1],
): StoredCommit | undefined {
  const metas = metaPages.map((page) => file.bytes(page * PAGE_BYTES, META_BYTES, view));
  return commitOf(file, metas.toSorted((a, b) => txidOf(b) - txidOf(a))[0]!);
}

/** The commit to which a meta page refers; undefined if that page is not valid. */
export function commitOf(file: SimFile, metaPage: Uint8Array): StoredCommit | undefined {
  const meta = readMeta(metaPage);
  if (typeof meta === "string") return undefined;
  const commits = known.get(file) ?? new Map<string, StoredCommit>();
  known.set(file, commits);
  const key = `${meta.root} ${meta.checksum}`;
  if (commits.has(key)) return commits.get(key);
  const source = sourceOf(file);
  const db = Db.open({ source, meta0: metaPage, meta1: metaPage, fileSizeBytes: file.size });
  const all = Array.from({ length: meta.sizeInPages }, (_, page) => page);
  const commit = {
    pages: all.slice(META_PAGES).filter(pagesInUse(source, metaPage)),
    position: { index: storedIndexOf(db), term: storedTermOf(db) },
  };
  commits.set(key, commit);
  return commit;
}

function txidOf(metaPage: Uint8Array): number {
  const meta = readMeta(metaPage);
  return typeof meta === "string" ? -1 : meta.txid;
}
