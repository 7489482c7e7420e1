/**
 * The answers of `/api/leases` and `/api/locks`. Ids are in hex, as in `/v1/`. Times are
 * milliseconds since 1970, and 0 if they are unknown.
 */
import type { Slice } from "./services-types.ts";

export type KeyName = { readonly key: string } | { readonly keyBase64: string };

export interface LeaseTime {
  readonly id: string;
  readonly grantedSeconds: number;
  /** Rounded down; -1 if the lease has ended. */
  readonly leftSeconds: number;
}

export interface LeaseDetails extends LeaseTime {
  /** One page of the lease's keys, sorted. Missing if the user may not read all of its keys. */
  readonly keys?: Slice<KeyName> | undefined;
  /** A digest of all keys of the lease. A request to revoke the lease must send it back. */
  readonly keysDigest?: string | undefined;
}

/** One page of leases, sorted by id. */
export type LeasesAnswer = Slice<LeaseDetails>;

/** One key of a lock: that of the holder, or of a client that waits. */
export interface Contender {
  readonly key: KeyName;
  /** The beginning of the value, which names a candidate in an election. */
  readonly value: KeyName;
  readonly isValueCut: boolean;
  /** Missing if the key has no lease, and so never expires. */
  readonly lease?: LeaseTime | undefined;
  /** The key is below the lock's name, so clients wait for it, but it is not a key NAME/LEASE. */
  readonly isStray: boolean;
  readonly createRevision: number;
  readonly createdMs: number;
  /** The user who created the key, if that is known. */
  readonly author?: string | undefined;
}

export interface Lock {
  readonly name: KeyName;
  /** "queue" is etcd's layout NAME/LEASE; "single" is one key with a lease. */
  readonly layout: "queue" | "single";
  readonly holder: Contender;
  /** When the holder got the lock. */
  readonly heldSinceMs: number;
  readonly waitingCount: number;
  /** The first of those who wait, in their order. */
  readonly waiting: readonly Contender[];
}

export interface LockAnswer {
  /** Missing if nobody holds the lock. */
  readonly lock?: Lock | undefined;
}

export interface LocksAnswer {
  /** The locks in the order of their keys. Their lists `waiting` are empty. */
  readonly locks: readonly Lock[];
  /** The search has stopped before this key. Pass it as `from` to get the next page. */
  readonly next?: KeyName | undefined;
}
