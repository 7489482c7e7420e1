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
  /** In their order. Missing if the person may not read all of them. */
  readonly keys?: Slice<KeyName> | undefined;
  /** Stands for all keys, for a request to revoke. */
  readonly keysDigest?: string | undefined;
}

/** In the order of the ids. */
export type LeasesAnswer = Slice<LeaseDetails>;

/** The key of a holder, or of one who waits. */
export interface Contender {
  readonly key: KeyName;
  /** The beginning of the value, which names a candidate in an election. */
  readonly value: KeyName;
  readonly isValueCut: boolean;
  /** Missing for a key that never leaves by itself. */
  readonly lease?: LeaseTime | undefined;
  /** The key is below the name, so clients wait for it, but it is not one of theirs. */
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
  /** Missing if nobody holds it. */
  readonly lock?: Lock | undefined;
}

export interface LocksAnswer {
  /** In the order of their keys, and without `waiting`. */
  readonly locks: readonly Lock[];
  /** The search has stopped before this key. It is `from` of the next request. */
  readonly next?: KeyName | undefined;
}
