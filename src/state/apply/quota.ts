import type { Db } from "../../storage/bolt/index.ts";
import type { PlainOp } from "./survey.ts";

/**
 * The default quota, which 0 also stands for, and the highest advisable one (etcd:
 * `storage/quota.go`).
 */
export const QUOTA_BYTES_DEFAULT = 2 * 1024 ** 3;
export const QUOTA_BYTES_ADVISED_MAX = 8 * 1024 ** 3;

/**
 * What a request costs of the quota, in bytes, as etcd estimates it: for a lease, and for each put
 * in addition to its key and value.
 */
export const LEASE_COST = 64;
const KEY_VALUE_OVERHEAD = 256;

/** A store that takes less than this share of its quota loses no history for space. */
export const ROOMY_SHARE = 0.75;

type Sizes = Pick<Db, "sizeInPages" | "pageSize">;
type FreePages = Pick<Db, "freePages" | "longestFreeRun">;

/**
 * Tells whether a request fits into the quota of the page file. If not, `api/admission`
 * refuses the request, and `member/storage/quota-alarm.ts` raises the alarm.
 */
export class Quota {
  readonly #db: Sizes;
  readonly #free: FreePages | undefined;
  /** `--quota-backend-bytes`; infinite if the quota is turned off. */
  readonly configuredBytes: number;
  /** The quota under which the store has grown, until it fits the configured one: `stored-quota.ts`. */
  earlierBytes = 0;
  /** The largest quota of the other voters: `member/space/cluster-quota.ts`. */
  peerBytes = 0;
  /**
   * Whether the leader runs etcd. Such a leader tells no quota, but keeps the store within its own,
   * which may be larger, so all requests fit here.
   */
  isLeftToLeader = false;

  /**
   * `bytes` is the configured value: 0 means the default, a negative number no limit. With `free`,
   * a file of the quota's size still takes requests that fit into its free pages, unlike etcd's.
   */
  constructor(db: Sizes, bytes: number, free?: FreePages) {
    this.#db = db;
    this.#free = free;
    this.configuredBytes = bytes < 0 ? Number.POSITIVE_INFINITY : bytes || QUOTA_BYTES_DEFAULT;
  }

  /** The quota that other members are told. Once the store fits, it leaves out theirs. */
  get ownBytes(): number {
    return Math.max(this.configuredBytes, this.earlierBytes);
  }

  /** The quota in effect. Without `--compact-on-low-space`, that is the configured one. */
  get bytesMax(): number {
    return Math.max(this.ownBytes, this.peerBytes);
  }

  get usedBytes(): number {
    return this.#db.sizeInPages * this.#db.pageSize;
  }

  /** Whether a request of this cost fits. A request of cost 0 always fits. */
  hasSpace(cost: number): boolean {
    if (cost === 0 || this.isLeftToLeader || this.usedBytes + cost < this.bytesMax) return true;
    const { pageSize } = this.#db;
    if (this.#free === undefined || cost > this.#free.longestFreeRun * pageSize) return false;
    return this.usedBytes - this.#free.freePages * pageSize + cost < this.bytesMax;
  }
}

/** Only puts have a cost. `weightOf` adds them up for a txn. */
export function costOf(op: PlainOp): number {
  return op.kind === "put" ? KEY_VALUE_OVERHEAD + op.put.key.length + op.put.value.length : 0;
}
