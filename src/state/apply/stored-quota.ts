/**
 * The quota under which a store has grown, so that a start with a smaller one can be told from a
 * store that has filled up. It differs among members, and is stored as one value of varints:
 *
 *   the version, 1; the quota in bytes
 */
import { equalBytes, textToBytes } from "../../common/base/index.ts";
import { ProtoError, Reader, Writer } from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { OWN_BUCKET_PREFIX, type Store } from "../../storage/mvcc/index.ts";
import type { Alarms } from "./alarms.ts";
import { type Quota, ROOMY_SHARE } from "./quota.ts";

const BUCKET = `${OWN_BUCKET_PREFIX}quota`;
const KEY = textToBytes("bytes");
const VERSION = 1;
/** No useful quota is too small for less than this, so a smaller store needs no record. */
const STORE_BYTES_MIN = 1024 * 1024;
/** A burst of writes can carry a store to this many times its quota. */
const BURST_FACTOR = 1.25;
/** A larger quota that nobody tells, such as etcd's, is taken to be this many times the store. */
const UNTOLD_FACTOR = 2;

interface Parts {
  readonly store: Store;
  readonly quota: Quota;
  readonly alarms: Alarms;
}

/**
 * The quota that the file has had, in bytes; 0 if it is unknown. etcd stores none, and leaves a
 * stored one as it is, so the records can show a larger quota. Throws PageMiss.
 */
export function readQuota(db: Db, parts: Parts): number {
  const value = db.bucketNames().includes(BUCKET) ? db.bucket(BUCKET).get(KEY) : undefined;
  const storedBytes = quotaIn(value) ?? 0;
  return Math.max(storedBytes, untoldQuota(parts, storedBytes));
}

/**
 * The quota for a store whose records cannot have grown under any known quota, in bytes; else 0.
 * Without a stored quota, the store is taken for etcd's, which raises the alarm after a burst.
 */
export function untoldQuota({ store, quota, alarms }: Parts, storedBytes = 0): number {
  const recordBytes = store.currentBytes + store.historyBytes;
  const factor = storedBytes > 0 || alarms.hasNoSpace ? BURST_FACTOR : 1;
  const possibleBytes = factor * Math.max(storedBytes, quota.bytesMax);
  return recordBytes > Math.max(STORE_BYTES_MIN, possibleBytes) ? UNTOLD_FACTOR * recordBytes : 0;
}

/**
 * Lets a lowered quota take effect if the store fits. Otherwise the quota in effect stays, even if
 * the member that has told it leaves. Records the result. Throws PageMiss.
 */
export function storeQuota(db: Db, quota: Quota): void {
  const fits = db.inUseBytes < ROOMY_SHARE * quota.configuredBytes;
  quota.earlierBytes = fits ? 0 : quota.bytesMax;
  if (db.inUseBytes < STORE_BYTES_MIN) return;
  const value = new Writer();
  value.varint(VERSION);
  value.varint(Math.min(quota.ownBytes, Number.MAX_SAFE_INTEGER));
  const bucket = db.bucket(BUCKET);
  const stored = bucket.get(KEY);
  if (stored === undefined || !equalBytes(stored, value.view())) bucket.put(KEY, value.view());
}

/** A value that is cut off, or of another version, counts as none. */
function quotaIn(value: Uint8Array | undefined): number | undefined {
  if (value?.[0] !== VERSION) return undefined;
  try {
    return new Reader(value, 1).uint();
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}
