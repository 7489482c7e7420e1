import {
  bytesToText,
  copyBytes,
  crc32c,
  inSlices,
  keyAfter,
  retry,
  SliceBudget,
  type Slices,
  textToBytes,
} from "../../../common/base/index.ts";
import type { Bucket, Db } from "../../bolt/index.ts";
import { SCAN_COST } from "../costs.ts";

/** Entries of the bucket `meta` that differ between members with the same state. */
const IGNORED = ["consistent_index", "term", "storageVersion"];

/** Buckets that etcd does not have begin with this. They can differ between members, too. */
export const OWN_BUCKET_PREFIX = "quord_";

/** Checksum over etcd's buckets. What is written while it runs may be included or not. */
export function* hashAll(db: Db): Slices<number> {
  const names = yield* retry(() => db.bucketNames());
  let hash = 0;
  for (const name of names) {
    if (name.startsWith(OWN_BUCKET_PREFIX)) continue;
    // Called in each slice: the Db may be replaced between two slices.
    const bucket = () => db.bucket(name);
    const hasher = new BucketHasher(bucket, crc32c(hash, textToBytes(name)), {
      ignored: name === "meta" ? IGNORED : [],
    });
    yield* inSlices(() => hasher.step());
    hash = hasher.hash;
  }
  return hash;
}

class BucketHasher {
  readonly #bucket: () => Bucket;
  readonly #ignored: readonly string[];
  readonly #budget = new SliceBudget();
  #lastKey: Uint8Array | undefined;
  hash: number;

  constructor(bucket: () => Bucket, hash: number, options: { ignored: readonly string[] }) {
    this.#bucket = bucket;
    this.#ignored = options.ignored;
    this.hash = hash;
  }

  /** Continues after the last key. Returns true at the end. */
  step(): boolean {
    try {
      return this.#hashOn();
    } finally {
      // Also after a PageMiss: the key may lie in memory that the next commit gives back.
      this.#lastKey &&= copyBytes(this.#lastKey);
    }
  }

  #hashOn(): boolean {
    const cursor = this.#bucket().cursor();
    const last = this.#lastKey;
    let isThere = last === undefined ? cursor.first() : cursor.seek(keyAfter(last));
    while (isThere) {
      const { key, value } = cursor;
      if (!this.#ignored.includes(bytesToText(key))) {
        this.hash = crc32c(crc32c(this.hash, key), value);
      }
      this.#lastKey = key;
      this.#budget.spend(SCAN_COST + value.length);
      if (this.#budget.isSpent()) return false;
      isThere = cursor.next();
    }
    return true;
  }
}
