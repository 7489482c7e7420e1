import { EMPTY_BYTES, keyToBytes, SliceBudget, type Slices } from "../../../common/base/index.ts";
import type { Caller } from "../../../wire/grpc/index.ts";
import { type Failure, FROM_KEY, fail } from "../../../wire/proto/index.ts";
import type { Watcher, WatchStream } from "../../../storage/mvcc/index.ts";
import type { AuthStore } from "../../../state/auth/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { Authorizer } from "./authorizer.ts";

/** Nanoseconds for checking one watch, and for cancelling one. */
const CHECK_COST = 500;
const CANCEL_COST = 5000;

/**
 * Why a watch must end. After the last two a login may help: the token is revoked, or the watch
 * began before authentication was turned on.
 */
export type Withdrawal = "permissionDenied" | "invalidAuthToken" | "userEmpty";

/** A stream of watches, with its client. */
export interface PermitHolder {
  readonly caller: Caller;
  readonly stream: WatchStream;
  /**
   * Whether the stream may carry the watches of several users, under the token of the first. Then
   * one withdrawal, or a new watch without a valid token, ends all its present and later watches,
   * so that the client opens a new stream.
   */
  isShared?(): boolean;
  /** Must cancel the watch, and tell the client why. */
  withdraw(watcher: Watcher, reason: Withdrawal): void;
}

/** What the owner of a stream asks about its watches. */
export interface WatchPermit {
  /** Why the caller may not begin to watch the range; undefined if it may. */
  refusal(key: Uint8Array, rangeEnd: Uint8Array): Failure | undefined;
  /**
   * Call this for a new watch of a shared stream, and before sending events. If it returns false,
   * the watch has just been withdrawn.
   */
  confirm(watcher: Watcher): boolean;
  close(): void;
}

/**
 * Ends the watches that a change of users or roles has forbidden. etcd checks only new watches.
 *
 * Invariant: no event reaches a watcher whose user may not read it at that moment. Entries are
 * applied in order, and a snapshot replaces keys and users in one step, so a withdrawal counts here
 * before any later write exists. From a change until the sweep has checked a stream, `confirm`
 * checks each watcher that is to get events. The sweep may therefore run in slices.
 */
export class WatchPermits {
  readonly #member: Member;
  readonly #authorizer: Authorizer;
  readonly #permits = new Set<Permit>();
  #isSweeping = false;
  /** Whether something has changed since the present round of the sweep began. */
  #isDue = false;

  constructor(member: Member, authorizer: Authorizer) {
    this.#member = member;
    this.#authorizer = authorizer;
    member.state.auth.onChange = () => this.#sweepSoon();
  }

  open(holder: PermitHolder): WatchPermit {
    const { auth } = this.#member.state;
    const permit: Permit = new Permit(auth, this.#authorizer, holder, {
      sweepSoon: () => this.#sweepSoon(),
      close: () => this.#permits.delete(permit),
    });
    this.#permits.add(permit);
    return permit;
  }

  #sweepSoon(): void {
    this.#isDue = true;
    if (this.#isSweeping || this.#permits.size === 0) return;
    this.#isSweeping = true;
    this.#member.runSoon(() => this.#sweep());
  }

  /** All changes that come during one round share the next round. */
  *#sweep(): Slices<void> {
    const budget = new SliceBudget();
    while (this.#isDue) {
      this.#isDue = false;
      for (const permit of this.#permits) yield* permit.confirmAll(budget);
    }
    this.#isSweeping = false;
  }
}

interface Sweeper {
  readonly sweepSoon: () => void;
  readonly close: () => void;
}

class Permit implements WatchPermit {
  readonly close: () => void;
  readonly #sweepSoon: () => void;
  readonly #auth: AuthStore;
  readonly #authorizer: Authorizer;
  readonly #holder: PermitHolder;
  /** The user who made the last watch. The token is not asked again, since it may have expired. */
  #user = "";
  /** The hash of the password with which that user got the token; undefined without a token. */
  #passwordHash: Uint8Array | undefined;
  /** Whether that watch was made while authentication was off, when no client can get a token. */
  #predatesAuth = false;
  /** Why all watches of a shared stream must end. Once set, it stays. */
  #revocation: Withdrawal | undefined;
  /** All watches of the stream are allowed at this generation of the users and roles. */
  #confirmedAt: number;

  constructor(auth: AuthStore, authorizer: Authorizer, holder: PermitHolder, sweeper: Sweeper) {
    this.close = sweeper.close;
    this.#sweepSoon = sweeper.sweepSoon;
    this.#auth = auth;
    this.#authorizer = authorizer;
    this.#holder = holder;
    this.#confirmedAt = auth.generation;
  }

  refusal(key: Uint8Array, rangeEnd: Uint8Array): Failure | undefined {
    const failure = this.#adopt(key, rangeEnd);
    // A valid token still serves its own watches, although it lacks the range of another user.
    const needsLogin = failure !== undefined && failure !== fail("permissionDenied");
    if (needsLogin) this.#revokeIfShared("invalidAuthToken");
    return failure;
  }

  confirm(watcher: Watcher): boolean {
    const isCurrent = this.#confirmedAt === this.#auth.generation;
    const denial = this.#revocation ?? (isCurrent ? undefined : this.#denialOf(watcher));
    if (denial === undefined) return true;
    this.#revokeIfShared(denial);
    this.#holder.withdraw(watcher, denial);
    return false;
  }

  *confirmAll(budget: SliceBudget): Slices<void> {
    const { generation } = this.#auth;
    const isCurrent = this.#confirmedAt === generation && this.#revocation === undefined;
    for (const watcher of isCurrent ? [] : this.#holder.stream.watchers()) {
      budget.spend(this.confirm(watcher) ? CHECK_COST : CANCEL_COST);
      if (budget.isSpent()) yield;
    }
    this.#confirmedAt = generation;
    budget.spend(CHECK_COST);
    if (budget.isSpent()) yield;
  }

  /** Makes the caller's present user that of the stream, unless the user may not read the range. */
  #adopt(key: Uint8Array, rangeEnd: Uint8Array): Failure | undefined {
    const { caller } = this.#holder;
    const identity = this.#authorizer.identify(caller);
    if (identity === undefined) return fail("invalidAuthToken");
    const denial = this.#auth.rightsOf(identity).refusalToRead(key, rangeEnd);
    if (denial !== undefined) return fail(denial);
    const usesToken = this.#auth.isEnabled && caller.token !== undefined;
    this.#user = identity.user;
    this.#predatesAuth = !this.#auth.isEnabled;
    this.#passwordHash = usesToken ? this.#auth.users.get(identity.user)?.password : undefined;
    return undefined;
  }

  #revokeIfShared(reason: Withdrawal): void {
    if (this.#revocation !== undefined || this.#holder.isShared?.() !== true) return;
    this.#revocation = reason;
    this.#sweepSoon();
  }

  #denialOf({ range }: Watcher): Withdrawal | undefined {
    const auth = this.#auth;
    if (!auth.isEnabled) return undefined;
    const rights = auth.rightsOf({ user: this.#user, authRevision: auth.revision });
    const refusal =
      range.kind === "key"
        ? rights.refusalToRead(keyToBytes(range.key), EMPTY_BYTES)
        : rights.refusalToRead(range.from, range.to ?? FROM_KEY);
    if (refusal !== undefined) return this.#predatesAuth ? "userEmpty" : "permissionDenied";
    // The name may belong to a new user, or the password may have leaked.
    const hash = this.#passwordHash;
    return hash === undefined || auth.signsIn(this.#user, hash) ? undefined : "invalidAuthToken";
  }
}
