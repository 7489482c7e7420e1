import {
  api,
  decodeMessage,
  type InternalRequest,
  REQUEST,
} from "../../../../src/wire/proto/index.ts";

/** A lease, as the committed log has it. Times are simulated milliseconds. */
export interface LeaseFacts {
  readonly id: bigint;
  grantedAt: number;
  /** Infinity while it exists. */
  endedAt: number;
  hasExpired: boolean;
  /** The time that a new leader would give it by its checkpoint; Infinity without one. */
  checkpointMs: number;
  /** The entry of that checkpoint, and when it was first applied. */
  checkpointIndex: number;
  checkpointedAt: number;
  /** The end of the latest TTL that a client was told, if the fastest clock measures it. */
  promisedUntil: number;
  /** The last applied entry at that answer. A member must apply it before it counts the lease. */
  promisedIndex: number;
}

/** A lease that an entry has changed, and the time that tells of it. */
type Step = readonly [LeaseFacts, "grantedAt" | "checkpointedAt" | "endedAt"];

/** The leases of the committed log, and how long clients may rely on each. */
export class Leases {
  readonly #fastest: number;
  readonly #leases = new Map<bigint, LeaseFacts>();
  /** By the index of their entry. */
  readonly #steps = new Map<number, readonly Step[]>();
  readonly alive = new Set<LeaseFacts>();

  /** `fastest` is the highest rate of any machine's clock. */
  constructor(fastest: number) {
    this.#fastest = fastest;
  }

  get(id: bigint): LeaseFacts | undefined {
    return this.#leases.get(id);
  }

  /** The least time that a leader's clock must still give a lease at this simulated time. */
  owedMs({ promisedUntil }: LeaseFacts, time: number): number {
    return (promisedUntil - time) * this.#fastest;
  }

  /** Notes that a request of this time was answered with a TTL. */
  promise(lease: LeaseFacts, askedAt: number, ttlSeconds: number): void {
    const until = askedAt + (ttlSeconds * 1000) / this.#fastest;
    lease.promisedUntil = Math.max(lease.promisedUntil, until);
  }

  /**
   * Another member applies an entry. The one that came first may have been blocked, and so have
   * been later than this one. Returns the leases whose times have thus become earlier.
   */
  applyAgain(index: number, now: number): LeaseFacts[] {
    const later = (this.#steps.get(index) ?? [])
      .filter(([lease, time]) => time !== "checkpointedAt" || lease.checkpointIndex === index)
      .filter(([lease, time]) => lease[time] > now);
    for (const [lease, time] of later) lease[time] = now;
    return later.map(([lease]) => lease);
  }

  /** Takes the next request of the committed log, at the present of the member that applies it. */
  apply(index: number, { field, body, cause }: InternalRequest, now: number): void {
    if (field === REQUEST.leaseGrant) {
      const { ID } = decodeMessage(api.LeaseGrantRequest, body.rest());
      const unchanged = {
        endedAt: Infinity,
        hasExpired: false,
        checkpointMs: Infinity,
        checkpointIndex: 0,
        checkpointedAt: 0,
      };
      if (this.get(ID)?.endedAt === Infinity) return;
      const lease = { ...unchanged, id: ID, grantedAt: now, promisedUntil: 0, promisedIndex: 0 };
      this.#leases.set(ID, lease);
      this.alive.add(lease);
      this.#steps.set(index, [[lease, "grantedAt"]]);
    } else if (field === REQUEST.leaseRevoke) {
      const lease = this.get(decodeMessage(api.LeaseRevokeRequest, body.rest()).ID);
      if (lease === undefined || !this.alive.delete(lease)) return;
      lease.endedAt = now;
      this.#steps.set(index, [[lease, "endedAt"]]);
      lease.hasExpired = cause === api.CAUSE.LEASE_EXPIRED;
    } else if (field === REQUEST.leaseCheckpoint) {
      const { checkpoints } = decodeMessage(api.LeaseCheckpointRequest, body.rest());
      const steps: Step[] = [];
      for (const { ID, remainingTTL } of checkpoints) {
        const lease = this.get(ID);
        if (lease?.endedAt !== Infinity) continue;
        lease.checkpointMs = remainingTTL * 1000 || Infinity;
        lease.checkpointIndex = index;
        lease.checkpointedAt = now;
        steps.push([lease, "checkpointedAt"]);
      }
      this.#steps.set(index, steps);
    }
  }
}
