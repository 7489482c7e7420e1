import { Reader, VARINT, Writer } from "../../wire/proto/index.ts";
import type { Timed } from "./deadline-queue.ts";

/** The expiry of every lease on a member that is not the leader. */
export const FOREVER = Number.POSITIVE_INFINITY;

/**
 * The empty set that all leases without keys share, to save memory, since there may be very many
 * leases. Nothing may be added to it.
 */
export const NO_KEYS: Set<string> = new Set();

/**
 * A lease, which is also an item in the queue of expiries. A renewal does not move it within that
 * queue.
 */
export interface Lease extends Timed {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The seconds that the lease had left at its last checkpoint; 0 if it has no checkpoint. */
  remainingSeconds: number;
  /** Attached keys, as `bytesToKey` strings. */
  keys: Set<string>;
  /** Who has asked for the lease, as the module `holdings` has set it; empty if that is unknown. */
  holder: string;
  /**
   * When the lease expires, in milliseconds of the `LeaseClock`; infinite when this member is not
   * the leader.
   */
  expiresAt: number;
}

export interface CheckpointDue extends Timed {
  readonly lease: Lease;
}

export function newLease(id: bigint, ttlSeconds: number, remainingSeconds: number): Lease {
  return {
    id,
    ttlSeconds,
    remainingSeconds,
    keys: NO_KEYS,
    holder: "",
    expiresAt: FOREVER,
    place: -1,
  };
}

/** How long the lease lives without a renewal, from the moment when a member becomes the leader. */
export function secondsToLive({ ttlSeconds, remainingSeconds }: Lease): number {
  return remainingSeconds > 0 ? remainingSeconds : ttlSeconds;
}

const scratch = new Writer(64);

/**
 * Encodes a leasepb.Lease, with the fields 1 ID, 2 TTL and 3 RemainingTTL. The result is a view of
 * a shared buffer, valid until the next call.
 */
export function encodeLease(lease: Lease): Uint8Array {
  scratch.reset();
  scratch.bigField(1, lease.id);
  scratch.intField(2, lease.ttlSeconds);
  scratch.intField(3, lease.remainingSeconds);
  return scratch.view();
}

export function decodeLease(bytes: Uint8Array, ttlSecondsMin: number): Lease {
  let id = 0n;
  let ttlSeconds = 0;
  let remainingSeconds = 0;
  const r = new Reader(bytes);
  while (r.next()) {
    if (r.tag === 8 + VARINT) id = r.signedBig();
    else if (r.tag === 16 + VARINT) ttlSeconds = r.int();
    else if (r.tag === 24 + VARINT) remainingSeconds = r.int();
    else r.skip();
  }
  return newLease(id, Math.max(ttlSeconds, ttlSecondsMin), remainingSeconds);
}

/** Bucket key: the id as u64, big endian. */
export function encodeLeaseKey(id: bigint): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}
