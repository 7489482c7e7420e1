import {
  assert,
  bytesToKey,
  ChecksumTotal,
  crc32c,
  exponentialBounds,
  Histogram,
  inSlices,
  retry,
  type Slices,
  sortInSlices,
} from "../../common/base/index.ts";
import type { Bucket } from "../../storage/bolt/index.ts";
import { DeadlineQueue } from "./deadline-queue.ts";
import {
  type CheckpointDue,
  decodeLease,
  encodeLease,
  encodeLeaseKey,
  FOREVER,
  type Lease,
  newLease,
  NO_KEYS,
  secondsToLive,
} from "./lease.ts";
import { LeaseClock } from "./lease-clock.ts";
import { spread } from "./spread.ts";

/** Largest TTL that may be asked for (etcd: `lease.MaxLeaseTTL`). */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** The most leases that one call of `takeExpired` looks at. The next call continues. */
const LOOKS_MAX = 5000;

/** Leases and keys processed in one slice. */
const LEASES_PER_SLICE = 5000;
const KEYS_PER_SLICE = 5000;

export type LeaseRefusal = "leaseExist" | "leaseNotFound" | "leaseTtlTooLarge";

/** The remaining time of a lease, to be replicated. */
export interface Checkpoint {
  readonly ID: bigint;
  readonly remainingTTL: number;
}

export interface LessorOptions {
  /** Bucket `lease` of the page file. */
  readonly bucket: Bucket;
  /** Shorter TTLs are raised to this one: one and a half election timeouts (etcd: `minTTL`). */
  readonly ttlSecondsMin: number;
  /** Time between two checkpoints of a long lease. Undefined: no checkpoints are made. */
  readonly checkpointSeconds?: number | undefined;
}

/**
 * Holds all leases. Only the module `apply` may call `grant`, `remove`, `attach` and `detach`. Each
 * `now` is the monotonic time of the machine; deadlines are times of `clock`.
 */
export class Lessor {
  readonly clock = new LeaseClock();
  #bucket: Bucket;
  readonly ttlSecondsMin: number;
  readonly #checkpointSeconds: number;
  #leases = new Map<bigint, Lease>();
  #digest = new ChecksumTotal();
  #leaseOfKey = new Map<string, Lease>();
  /**
   * The leases in the order of their deadlines; empty unless this member is the leader. A renewal
   * does not move a lease in this queue: `takeExpired` does that when the old deadline is reached.
   */
  readonly #expiries = new DeadlineQueue<Lease>();
  readonly #checkpoints = new DeadlineQueue<CheckpointDue>();
  /** The items for that queue. Most leases never get one, so `Lease` has no field for it. */
  readonly #checkpointOf = new Map<Lease, CheckpointDue>();
  /** Counts since the start: granted TTLs in seconds, and leases granted, revoked and renewed. */
  readonly ttls = new Histogram(exponentialBounds(1, 2, 24));
  granted = 0;
  revoked = 0;
  renewed = 0;
  #primary = false;

  constructor(options: LessorOptions) {
    this.#bucket = options.bucket;
    this.ttlSecondsMin = options.ttlSecondsMin;
    this.#checkpointSeconds = options.checkpointSeconds ?? FOREVER;
  }

  get size(): number {
    return this.#leases.size;
  }

  /**
   * A 32-bit checksum of the ids of all leases, which is the same on all members. It leaves out
   * TTLs and checkpoints, which depend on the flags of a member.
   */
  get digest(): number {
    return this.#digest.value;
  }

  /** The number of keys that have a lease. */
  get attachedCount(): number {
    return this.#leaseOfKey.size;
  }

  get isPrimary(): boolean {
    return this.#primary;
  }

  /** Loads all leases from the page file. The store attaches their keys afterwards. */
  restore(): Slices<void> {
    const cursor = this.#bucket.cursor();
    let isBegun = false;
    return inSlices(() => {
      for (let count = 0; count < LEASES_PER_SLICE; count++) {
        const isFound = isBegun ? cursor.next() : cursor.first();
        if (!isFound) return true;
        isBegun = true;
        const lease = decodeLease(cursor.value, this.ttlSecondsMin);
        // Other members may remember a checkpoint that was not stored. One of the whole TTL takes
        // no time from the lease, and makes its next renewal here clear theirs.
        if (lease.ttlSeconds > this.#checkpointSeconds) lease.remainingSeconds ||= lease.ttlSeconds;
        this.#leases.set(lease.id, lease);
        this.#digest.add(checksumOf(lease));
      }
      return false;
    });
  }

  /**
   * Replaces the leases by those of `other`, which must not be used afterwards. This member counts
   * as a follower then.
   */
  replaceWith(other: Lessor): void {
    this.demote();
    this.#bucket = other.#bucket;
    this.#leases = other.#leases;
    this.#digest = other.#digest;
    this.#leaseOfKey = other.#leaseOfKey;
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  /** The lease to which the key is attached; 0 without one. */
  leaseOf(key: Uint8Array): bigint {
    if (this.#leaseOfKey.size === 0) return 0n;
    return this.#leaseOfKey.get(bytesToKey(key))?.id ?? 0n;
  }

  grant(id: bigint, ttlSeconds: number, now: number): Lease | LeaseRefusal {
    if (id === 0n) return "leaseNotFound";
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) return "leaseTtlTooLarge";
    if (this.#leases.has(id)) return "leaseExist";
    const lease = newLease(id, Math.max(ttlSeconds, this.ttlSecondsMin), 0);
    // Stored first: this may throw PageMiss, and then nothing else must have changed.
    this.#persist(lease);
    this.#leases.set(id, lease);
    this.#digest.add(checksumOf(lease));
    this.granted++;
    this.ttls.observe(lease.ttlSeconds);
    if (this.#primary) {
      lease.expiresAt = this.clock.at(now) + lease.ttlSeconds * 1000;
      this.#schedule(lease, now);
    }
    return lease;
  }

  /** Deletes the stored lease. `remove` must follow before the next commit, and misses no page. */
  *prepareRemoval(id: bigint): Slices<void> {
    yield* retry(() => this.#bucket.delete(encodeLeaseKey(id)));
  }

  /** Removes the lease. The caller must have deleted its keys. */
  *remove(id: bigint): Slices<void> {
    const lease = this.#leases.get(id);
    assert(lease !== undefined, "an unknown lease cannot be removed");
    yield* this.prepareRemoval(id);
    this.#leases.delete(id);
    this.#digest.remove(checksumOf(lease));
    this.revoked++;
    this.#expiries.delete(lease);
    const due = this.#checkpointOf.get(lease);
    if (due !== undefined) this.#checkpoints.delete(due);
    this.#checkpointOf.delete(lease);
    let count = 0;
    for (const key of lease.keys) {
      this.#leaseOfKey.delete(key);
      if (++count % KEYS_PER_SLICE === 0) yield;
    }
  }

  /** The attached keys, as `bytesToKey` strings in byte order. */
  sortedKeys(lease: Lease): Slices<string[]> {
    return sortInSlices([...lease.keys], (a, b) => (a < b ? -1 : 1));
  }

  /**
   * Attaches the key to the lease `id`, and detaches it from its previous lease. If `id` is 0 or no
   * such lease exists, the key is left without a lease.
   */
  attach(id: bigint, key: Uint8Array): void {
    if (id === 0n && this.#leaseOfKey.size === 0) return;
    const name = bytesToKey(key);
    const previous = this.#leaseOfKey.get(name);
    if (previous !== undefined) {
      if (previous.id === id) return;
      if (previous.keys.size === 1) previous.keys = NO_KEYS;
      else previous.keys.delete(name);
      this.#leaseOfKey.delete(name);
    }
    if (id === 0n) return;
    const lease = this.#leases.get(id);
    // A restored key may name a lease that is gone; etcd only logs that.
    if (lease === undefined) return;
    if (lease.keys === NO_KEYS) lease.keys = new Set();
    lease.keys.add(name);
    this.#leaseOfKey.set(name, lease);
  }

  /** The keys of all leases, as `bytesToKey` strings. */
  attachedKeys(): Iterable<string> {
    return this.#leaseOfKey.keys();
  }

  detach(key: Uint8Array): void {
    this.attach(0n, key);
  }

  /**
   * Starts the expiry of leases, when this member has become the leader. It does not know how long
   * ago a lease was renewed. So each lease gets the time that it had left at its last checkpoint,
   * or else its full TTL, plus `extendMs`. With very many leases, `spread` delays some further.
   */
  *promote(now: number, extendMs: number): Slices<void> {
    this.#expiries.clear();
    this.#checkpoints.clear();
    const start = this.clock.at(now) + extendMs;
    for (const lease of this.#leases.values()) {
      lease.expiresAt = start + secondsToLive(lease) * 1000;
    }
    yield;
    const leases = [...this.#leases.values()];
    const ordered = yield* sortInSlices(leases, (a, b) => a.expiresAt - b.expiresAt);
    spread(ordered);
    let count = 0;
    for (const lease of ordered) {
      this.#schedule(lease, now);
      if (++count % LEASES_PER_SLICE === 0) yield;
    }
    this.#primary = true;
  }

  /** This member is no longer the leader, and must not let leases expire. */
  demote(): void {
    this.#primary = false;
    for (const lease of this.#leases.values()) lease.expiresAt = FOREVER;
    this.#expiries.clear();
    this.#checkpoints.clear();
    this.#checkpointOf.clear();
  }

  /**
   * Gives the lease its full time again. Returns its TTL in seconds. `remainingSeconds` of the
   * lease is not reset here: only a replicated checkpoint changes it.
   */
  renew(lease: Lease, now: number): number {
    assert(this.#primary, "only the primary renews leases");
    this.renewed++;
    lease.expiresAt = this.clock.at(now) + lease.ttlSeconds * 1000;
    return lease.ttlSeconds;
  }

  isExpired(lease: Lease, now: number): boolean {
    return lease.expiresAt <= this.clock.at(now);
  }

  /**
   * The whole seconds until the lease expires, as TimeToLive returns them. A member that is not the
   * leader knows no expiry, and returns the full TTL. An expired lease has 0, since clients take -1
   * to mean that it is gone, and a new leader would revive it until it is revoked.
   */
  remainingSeconds(lease: Lease, now: number): number {
    if (lease.expiresAt === FOREVER) return lease.ttlSeconds;
    return Math.max(0, Math.trunc((lease.expiresAt - this.clock.at(now)) / 1000));
  }

  /** Ids in ascending order of the remaining time. */
  *ids(): Slices<bigint[]> {
    const leases = [...this.#leases.values()];
    const compare = (a: Lease, b: Lease) =>
      a.expiresAt === b.expiresAt ? 0 : a.expiresAt - b.expiresAt;
    return (yield* sortInSlices(leases, compare)).map((lease) => lease.id);
  }

  /** Expired leases, at most `max`. A lease that still exists after `retryMs` is returned again. */
  takeExpired(now: number, max: number, retryMs: number): Lease[] {
    const time = this.clock.at(now);
    const expired: Lease[] = [];
    for (let looks = 0; looks < LOOKS_MAX && expired.length < max; looks++) {
      const lease = this.#expiries.next;
      if (lease === undefined || this.#expiries.nextAt > time) break;
      if (lease.expiresAt > time) this.#expiries.set(lease, lease.expiresAt);
      else {
        expired.push(lease);
        this.#expiries.set(lease, time + retryMs);
      }
    }
    return expired;
  }

  /**
   * Whether the earliest deadline in the queue has passed, so that `takeExpired` has work. The
   * lease may have been renewed, and so need not have expired.
   */
  hasDue(now: number): boolean {
    return this.#expiries.nextAt <= this.clock.at(now);
  }

  /** Checkpoints that are due, at most `max` (etcd: `findDueScheduledCheckpoints`). */
  takeCheckpoints(now: number, max: number): Checkpoint[] {
    const time = this.clock.at(now);
    const due: Checkpoint[] = [];
    while (due.length < max) {
      const next = this.#checkpoints.next;
      if (next === undefined || this.#checkpoints.nextAt > time) break;
      this.#checkpoints.delete(next);
      const { id, expiresAt, ttlSeconds } = next.lease;
      const remainingTTL = Math.ceil((expiresAt - time) / 1000);
      // No checkpoint for a lease that has just been renewed, or that is about to expire.
      if (remainingTTL > 0 && remainingTTL < ttlSeconds) due.push({ ID: id, remainingTTL });
    }
    return due;
  }

  /** Applies a replicated checkpoint. A remaining time of 0 cancels an earlier checkpoint. */
  checkpoint({ ID, remainingTTL }: Checkpoint, now: number, options: { persist: boolean }): void {
    const lease = this.#leases.get(ID);
    // The lease may have been revoked after the checkpoint was proposed.
    if (lease === undefined) return;
    lease.remainingSeconds = remainingTTL;
    // The page file may have a checkpoint from another member's snapshot, or from a time with
    // another version or other flags. A restart must not bring that back after a renewal.
    if (options.persist || remainingTTL === 0) this.#persist(lease);
    if (this.#primary) this.#scheduleCheckpoint(lease, now);
  }

  #schedule(lease: Lease, now: number): void {
    this.#expiries.set(lease, lease.expiresAt);
    this.#scheduleCheckpoint(lease, now);
  }

  #scheduleCheckpoint(lease: Lease, now: number): void {
    if (secondsToLive(lease) <= this.#checkpointSeconds) return;
    const due = this.#checkpointOf.get(lease) ?? { lease, place: -1 };
    this.#checkpointOf.set(lease, due);
    this.#checkpoints.set(due, this.clock.at(now) + this.#checkpointSeconds * 1000);
  }

  #persist(lease: Lease): void {
    this.#bucket.put(encodeLeaseKey(lease.id), encodeLease(lease));
  }
}

function checksumOf({ id }: Lease): number {
  return crc32c(0, encodeLeaseKey(id));
}
