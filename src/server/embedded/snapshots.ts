/** Snapshots as `quordctl snapshot save` writes them: a page file, and then its SHA-256. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { isUint8Array } from "node:util/types";
import { SHA256_BYTES } from "../../common/base/index.ts";
import { PageFile, runSlices, withPages } from "../../storage/disk/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import {
  type BootstrapOptions,
  foundCluster,
  latestRevision,
  rewriteDatabase,
  writeLog,
} from "../restore/index.ts";
import { checkOptions, checkRange, refuse } from "./arguments.ts";
import { DIR, MemoryDisk, PAGE_GROWTH_BYTES, SEGMENT_BYTES } from "./disk.ts";
import type { RestoreOptions } from "./types.ts";

/** Revisions stay exact as numbers, also after thousands of restores. */
const BUMP_MAX = 1e12;
const SILENT = { log: (): void => {}, warn: (): void => {} };

export async function takeSnapshot(member: Member): Promise<Uint8Array> {
  const image = await member.openSnapshot();
  try {
    return Buffer.concat([await image.read(image.sizeBytes), image.digest()]);
  } finally {
    image.close();
  }
}

/** Returns a copy of the page file in a snapshot. Throws if the snapshot is damaged. */
export function pagesOf(snapshot: Uint8Array): Uint8Array {
  if (!isUint8Array(snapshot)) refuse("the snapshot", "a Uint8Array", snapshot);
  const pages = new Uint8Array(snapshot.subarray(0, -SHA256_BYTES));
  const digest = createHash("sha256").update(pages).digest();
  if (digest.equals(snapshot.subarray(-SHA256_BYTES))) return pages;
  throw new Error("the snapshot is damaged: it does not end with its SHA-256");
}

export function checkRestoreOptions(options: RestoreOptions): void {
  checkOptions("restore", options, ["bumpRevision", "newClusterId", "catchUp"]);
  const { bumpRevision = 0, newClusterId = false, catchUp = false } = options;
  checkRange("bumpRevision", bumpRevision, 0, BUMP_MAX);
  for (const [name, value] of Object.entries({ newClusterId, catchUp })) {
    if (typeof value !== "boolean") refuse(name, "true or false", value);
  }
}

/** Makes the data directory of one member, with the code of `quordutl snapshot restore`. */
export async function restoreDisk(
  pages: Uint8Array,
  member: BootstrapOptions,
  revisionBump: number,
): Promise<{ readonly disk: MemoryDisk; readonly revision: number }> {
  const founding = await foundCluster(SILENT, member);
  const disk = new MemoryDisk();
  const path = join(DIR.snap, "db");
  disk.addFile(path, pages.slice());
  const file = await PageFile.open(path, { io: disk, growthBytes: PAGE_GROWTH_BYTES });
  try {
    const db = await file.openDb();
    await runSlices(file, db.recoverFreePages());
    await rewriteDatabase(SILENT, { file, db }, founding, revisionBump);
    await writeLog(
      { directory: DIR.wal, io: disk, segmentBytes: SEGMENT_BYTES },
      DIR.snap,
      founding,
    );
    return { disk, revision: await withPages(file, () => latestRevision(db.bucket("key"))) };
  } finally {
    await file.close();
  }
}
