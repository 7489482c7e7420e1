import { stat } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import {
  bytesToText,
  crc32c,
  endsWithDigest,
  endsWithSector,
  quoteBytes,
  SHA256_BYTES,
  textToBytes,
} from "../../common/base/index.ts";
import { EXIT, Exit, type Progress } from "../../common/command-line/index.ts";
import { runSlices, withPages } from "../../storage/disk/index.ts";
import { isTombstone, KeyValueReader, readMain, StoreError } from "../../storage/mvcc/index.ts";
import { checkStoredRevision } from "../../state/apply/index.ts";
import { type OpenDatabase, readDatabase } from "./database.ts";
import { readSnapshot } from "./digest.ts";
import { KeyCount } from "./key-count.ts";
import type { Utl } from "./utl.ts";

/** The contents of a snapshot, in numbers. */
export interface SnapshotStatus {
  /** CRC-32C over the names of all buckets and all their keys and values. */
  readonly hash: number;
  readonly revision: number;
  /** The number of keys that are not deleted. */
  readonly totalKey: number;
  /** The number of records in all buckets, which etcd 3.5 reports as the number of keys. */
  readonly records: number;
  /** The size in bytes, with free pages. */
  readonly totalSize: number;
  /** The storage version; "" before 3.6. */
  readonly version: string;
}

const FLAWED =
  "Warning: etcd could destroy this database by writing to it, as with many of quord 1.1.0 and " +
  'earlier. Restore it with quordutl, or run "etcdutl defrag" after etcdutl has restored it.\n';

/** Checks all pages of a snapshot and its digest, and describes it. Throws `Exit`. */
export function snapshotStatus(utl: Utl, path: string): Promise<SnapshotStatus> {
  return readDatabase(path, async (opened) => {
    await checkDigest(utl, path);
    // The total is twice the size, because the integrity check and the count each read the file.
    const progress = utl.progress("reading", 2 * opened.file.sizeBytes);
    try {
      await checkIntegrity(utl, opened, progress);
      return await withPages(opened.file, () => describe(opened, progress));
    } finally {
      progress.clear();
    }
  });
}

/** Only the digest shows a changed bit inside a value. */
async function checkDigest(utl: Utl, path: string): Promise<void> {
  const { size } = await stat(path);
  if (endsWithSector(size)) return;
  if (!endsWithDigest(size)) {
    const problem = `${size} bytes are not a database and its SHA-256`;
    throw new Exit(EXIT.error, `snapshot is not whole: ${problem}`);
  }
  const progress = utl.progress("checking", size);
  let bytesRead = 0;
  try {
    await readSnapshot(path, { bytes: size - SHA256_BYTES, isChecked: true }, (block) => {
      bytesRead += block.length;
      progress.update(bytesRead);
    });
  } finally {
    progress.clear();
  }
}

async function checkIntegrity(utl: Utl, opened: OpenDatabase, progress: Progress): Promise<void> {
  const metas = await opened.file.readMetas();
  const check = opened.db.check();
  const showProgress = () => progress.update(opened.bytesRead());
  await runSlices(opened.file, check.run(), showProgress);
  const { problems, flaws } = check;
  if (problems.length === 0 && flaws.length > 0) {
    progress.clear();
    utl.err(FLAWED);
  }
  if (problems.length === 0) return;
  if (!isDeepStrictEqual(metas, await opened.file.readMetas())) {
    throw new Exit(EXIT.error, 'a member is writing to the file; use "quordctl snapshot save"');
  }
  const head = `snapshot file integrity check failed. ${problems.length} errors found.`;
  throw new Exit(EXIT.error, [head, ...problems].join("\n"));
}

function describe({ db, bytesRead }: OpenDatabase, progress: Progress): SnapshotStatus {
  const keys = new KeyRecords();
  let hash = 0;
  let records = 0;
  for (const name of db.bucketNames()) {
    hash = crc32c(hash, textToBytes(name));
    const cursor = db.bucket(name).cursor();
    for (let found = cursor.first(); found; found = cursor.next()) {
      const { key, value } = cursor;
      hash = crc32c(crc32c(hash, key), value);
      records++;
      if (name === "key") keys.add(key, value);
      progress.update(bytesRead());
    }
  }
  if (keys.revision > Number.MAX_SAFE_INTEGER) checkStoredRevision(db);
  const version = db.bucket("meta").get(textToBytes("storageVersion"));
  return {
    hash,
    revision: keys.revision,
    totalKey: keys.count,
    records,
    totalSize: db.sizeInPages * db.pageSize,
    version: version === undefined ? "" : bytesToText(version),
  };
}

const REVISION_KEY_BYTES = 17;

/** Counts keys from the records of a store, which must come in their order. */
class KeyRecords {
  revision = 0;
  readonly #keys = new KeyCount();
  readonly #pair = new KeyValueReader();

  get count(): number {
    return this.#keys.live;
  }

  /** Throws `Exit` if the record is malformed. */
  add(revisionKey: Uint8Array, value: Uint8Array): void {
    if (revisionKey.length < REVISION_KEY_BYTES) {
      refuse(`cannot parse revision key: ${quoteBytes(revisionKey)} err: too short`);
    }
    this.revision = readMain(revisionKey);
    this.#read(revisionKey, value);
    if (isTombstone(revisionKey)) this.#keys.delete(this.#pair.key);
    else this.#keys.add(this.#pair.key);
  }

  #read(revisionKey: Uint8Array, value: Uint8Array): void {
    try {
      this.#pair.read(value);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const where = `key: ${quoteBytes(revisionKey)} value: ${quoteBytes(value)}`;
      refuse(`cannot unmarshal value, ${where} err: proto: ${(error.cause as Error).message}`);
    }
  }
}

function refuse(reason: string): never {
  throw new Exit(EXIT.error, `error during bucket key iteration, name: "key" err: ${reason}`);
}
