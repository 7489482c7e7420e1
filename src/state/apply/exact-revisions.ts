/**
 * Revisions are numbers, which are exact below 2^53, where etcd has 64 bits. Writes alone never get
 * that far, but the bump of a restore can. Invariant: no state has a revision above `REVISION_MAX`.
 *
 * 1. A state gets its revision from a page file, and `readState` checks that one.
 * 2. After that only a transaction raises it, and `State` checks each before it becomes visible.
 */
import { textToBytes } from "../../common/base/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { readMain, storedRevisionOf } from "../../storage/mvcc/index.ts";
import { Unsupported } from "./unsupported.ts";

/** It leaves room for sums such as "the next revision", and for numbers that mean "never". */
export const REVISION_MAX: number = 2 ** 53 - 2 ** 20;
/** The highest revision that a bump may result in. It leaves over a trillion for writes. */
export const BUMPED_REVISION_MAX = 9_006e12;

/** Throws Unsupported above `REVISION_MAX`. Refusing only the entry would differ from etcd. */
export function checkExact(revision: number): void {
  if (revision <= REVISION_MAX) return;
  throw new Unsupported(
    `the store's revision is above ${REVISION_MAX}, the highest that quord supports, after a ` +
      "restore with a very large --bump-revision. Restore the original snapshot with a smaller " +
      'one, or serve this store with etcd, and copy its keys with "etcdctl make-mirror"',
  );
}

/**
 * `checkExact` for a page file. A bump raises both the last record and the mark of compaction. If
 * only one is high, that is damage, which the store reports. Throws PageMiss, too.
 */
export function checkStoredRevision(db: Db): void {
  const mark = db.bucket("meta").get(textToBytes("scheduledCompactRev"));
  const isHigh = (key: Uint8Array): boolean => readMain(key) > REVISION_MAX / 2;
  if (mark === undefined || !isHigh(mark)) return;
  const cursor = db.bucket("key").cursor();
  if (cursor.last() && isHigh(cursor.key)) checkExact(storedRevisionOf(db));
}
