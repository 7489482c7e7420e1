/** Checks the leases of a history: none expires early, and all keys of a lease vanish at once. */
import type { Say } from "./log.ts";
import type { Change, Operation, Pair } from "./types.ts";

interface Life {
  /** The lease must not expire before this time. */
  livesUntil: number;
  /** The calls that asked to revoke the lease. */
  readonly revokes: Operation[];
  endedAt: number | undefined;
}

export class LeaseRules {
  readonly #lives = new Map<string, Life>();
  readonly #say: Say;
  /**
   * For each lease, its successful grant and renewals: the time of the call, and that time plus the
   * TTL.
   */
  readonly #renewals = new Map<string, { readonly at: number; readonly until: number }[]>();

  constructor(operations: readonly Operation[], say: Say) {
    this.#say = say;
    for (const operation of operations) this.#add(operation);
  }

  #add(operation: Operation): void {
    const { request, answer, calledAt } = operation;
    if (request.kind === "grant") {
      this.#lives.set(request.lease, { livesUntil: 0, revokes: [], endedAt: undefined });
    }
    if (request.kind === "revoke") this.#lives.get(request.lease)?.revokes.push(operation);
    if (request.kind !== "grant" && request.kind !== "renew") return;
    const ttlSeconds = answer?.ttlSeconds ?? 0;
    if (ttlSeconds <= 0) return;
    const renewals = this.#renewals.get(request.lease) ?? [];
    renewals.push({ at: calledAt, until: calledAt + ttlSeconds * 1000 });
    this.#renewals.set(request.lease, renewals);
  }

  /**
   * Tries to explain deletions that no client asked for by the end of a lease. Returns undefined if
   * no lease fits them. `happenedBy` is the latest time at which the revision can have been made.
   */
  ended(
    revision: number,
    changes: readonly Change[],
    state: ReadonlyMap<string, Pair>,
    happenedBy: number,
  ): { readonly operation: Operation | undefined } | undefined {
    const lease = state.get(changes[0]!.key)?.lease;
    const life = lease === undefined ? undefined : this.#lives.get(lease);
    if (lease === undefined || life === undefined) return undefined;
    const attached = [...state.values()].filter((pair) => pair.lease === lease);
    const gone = new Set(changes.map(({ key }) => key));
    if (changes.some(({ pair }) => pair !== undefined) || gone.size !== attached.length) {
      return undefined;
    }
    if (!attached.every(({ key }) => gone.has(key))) return undefined;
    if (life.endedAt !== undefined) this.#say(`lease ${lease} ended twice, again at ${revision}`);
    life.endedAt = revision;
    const revoked = life.revokes.find(({ answer }) => answer !== undefined);
    // A revoke without an answer may have been carried out, or come too late.
    const mayBeRevoked = life.revokes.some(({ calledAt }) => calledAt < happenedBy);
    if (!mayBeRevoked) this.#checkEarly(lease, revision, happenedBy);
    return { operation: revoked };
  }

  #checkEarly(lease: string, revision: number, happenedBy: number): void {
    const early = this.#renewals
      .get(lease)
      ?.find(({ at, until }) => at < happenedBy && happenedBy < until);
    if (early === undefined) return;
    const late = (early.until - happenedBy).toFixed(0);
    this.#say(`lease ${lease} ended ${late} ms early, at revision ${revision}`);
  }

  /** Checks that no key is left of a lease whose revocation was acknowledged. */
  finish(state: ReadonlyMap<string, Pair>, last: number): void {
    for (const { lease, key } of state.values()) {
      const revokes = (lease === undefined ? undefined : this.#lives.get(lease))?.revokes ?? [];
      if (revokes.some(({ answer }) => answer !== undefined)) {
        this.#say(`at ${last} key ${key} is still there, its lease ${lease} was revoked`);
      }
    }
  }
}
