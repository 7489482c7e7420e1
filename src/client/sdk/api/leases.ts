import type { Bytes, CallOptions } from "./keys.ts";
import type { Comparison } from "./txn.ts";

export interface LeaseOptions extends CallOptions {
  /** The lease expires this many whole seconds after its last renewal; 10 by default. */
  readonly ttl?: number | undefined;
}

/** A lease that the client renews until it is revoked or lost. */
export interface Lease extends AsyncDisposable {
  readonly id: bigint;
  /** The seconds that were granted. Members raise a TTL that is too short, by default to 2. */
  readonly ttl: number;
  /**
   * False once the lease may have expired. It reads the clock, so it is correct even just after the
   * process was paused. That clock may stand still while the whole machine is suspended, so give
   * other systems a fencing token.
   */
  readonly isAlive: boolean;
  /** Aborts with `LeaseLostError`, or with `ClosedError` if this program has ended the lease. */
  readonly signal: AbortSignal;
  /** Asks the cluster for the whole seconds that are left. Undefined if the lease is gone. */
  timeToLive(options?: CallOptions): Promise<number | undefined>;
  /** Deletes the lease and its keys. Never rejects, and waits at most 2 s for a member. */
  revoke(): Promise<void>;
}

/** Locks and elections. A holder also excludes `etcdctl lock`, `etcdctl elect` and Go's clients. */
export interface Locks<Options> {
  /** Waits for the lock, in the order of arrival. Without `timeoutMs` or `signal` it waits for ever. */
  lock(name: Bytes, options?: Options): Promise<Lock>;
  /**
   * Holds the lock while `work` runs. Rejects afterwards with `LockLostError` if it was lost, or
   * with `ClosedError` if its session or client has ended.
   */
  withLock<T>(name: Bytes, work: (lock: Lock) => T | Promise<T>, options?: Options): Promise<T>;
  /** Takes the lock if it is free. Otherwise resolves with undefined, without waiting. */
  tryLock(name: Bytes, options?: Options): Promise<Lock | undefined>;
  /** Waits, like `lock`, until this candidate leads. Observers then see `value`. */
  campaign(name: Bytes, value: Bytes, options?: Options): Promise<Leadership>;
}

/** One lease for keys, locks and elections that are to end together. */
export interface Session extends Lease, Locks<CallOptions> {}

/** A lock that is held. A holder can lose it at any moment, so guard writes by `held` or `token`. */
export interface Lock extends AsyncDisposable {
  /** The fencing token: higher for each later holder. Other systems should refuse lower ones. */
  readonly token: number;
  /** A condition that holds exactly while the lock is held, for the same namespace. */
  readonly held: Comparison;
  /** False once another client may have got the lock. */
  readonly isHeld: boolean;
  /** Aborts with `LockLostError`, or with `ClosedError` after `release`. */
  readonly signal: AbortSignal;
  /**
   * Releases the lock. Never rejects, and waits at most 2 s. If no member can be reached, the lock
   * ends when its lease expires.
   */
  release(): Promise<void>;
}

/** The leadership won in an election. `release` resigns. */
export interface Leadership extends Lock {
  /** Changes the value that observers see. Rejects with `LockLostError` if the lead is lost. */
  proclaim(value: Bytes, options?: CallOptions): Promise<void>;
}
