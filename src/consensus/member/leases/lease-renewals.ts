import { keyToBytes } from "../../../common/base/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { Lease } from "../../../state/lease/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { LeaseExpiry } from "./lease-expiry.ts";
import type { LeaseTime } from "./lease-time.ts";
import type { Leadership } from "../leader/leadership.ts";
import type { NetworkPort, PeerLease, PeerReply, PeerTtls, TimePort } from "../ports.ts";
import { RenewalBatches } from "./renewal-batches.ts";

export interface LeaseRenewalsOptions {
  readonly state: State;
  readonly leaseExpiry: LeaseExpiry;
  readonly leaseTime: Pick<LeaseTime, "hasHeardQuorum">;
  readonly leadership: Leadership;
  readonly network: NetworkPort;
  readonly time: TimePort;
  readonly caughtUp: () => Promise<Failure | undefined>;
  /**
   * Whether a leader may renew leases without asking a quorum (feature gate FastLeaseKeepAlive).
   */
  readonly renewsFast?: boolean;
}

/**
 * Renewals and remaining times of leases. Only the leader knows them, because renewals do not go
 * through the log. Other members ask the leader.
 *
 * Invariant: after a renewal is answered with a TTL, no leader lets the lease expire before that
 * TTL has passed since the request. So the lease has no checkpoint then, and a quorum has either
 * confirmed this leader since the request or batch arrived, or `LeaseTime.hasHeardQuorum` holds.
 */
export class LeaseRenewals {
  readonly #options: LeaseRenewalsOptions;
  readonly #batches: RenewalBatches;

  constructor(options: LeaseRenewalsOptions) {
    this.#options = options;
    this.#batches = new RenewalBatches({ time: options.time, send: (ids) => this.#sendBatch(ids) });
  }

  /**
   * Renews a lease without waiting, and returns its TTL in seconds. That needs `renewsFast`, a
   * member that certainly leads, and a lease that exists, has not expired and has no checkpoint.
   * Otherwise returns undefined, and the caller must use `renew`.
   */
  renewAtOnce(id: bigint): number | undefined {
    const { state, leadership, leaseTime, renewsFast = true } = this.#options;
    const { lessor } = state;
    const lease = lessor.get(id);
    if (!renewsFast || lease === undefined || !lessor.isPrimary || !leadership.isCertain)
      return undefined;
    return leaseTime.hasHeardQuorum ? this.#renewWithoutLog(lease) : undefined;
  }

  /**
   * Renews the lease and returns its TTL in seconds. Returns undefined without renewing if the
   * lease has expired or has a checkpoint: then an entry of the log must come first.
   */
  #renewWithoutLog(lease: Lease): number | undefined {
    const { state, leaseExpiry, time } = this.#options;
    const { lessor } = state;
    const now = time.now();
    if (lessor.isExpired(lease, now)) return undefined;
    // A checkpoint has told the other members how little time the lease has left. A new leader
    // would go by that time, so a log entry has to clear the checkpoint first.
    if (leaseExpiry.hasCheckpoint(lease)) return undefined;
    return lessor.renew(lease, now);
  }

  /**
   * Renews a lease at the leader, and resolves to its TTL in seconds. 0: there is no such lease.
   */
  renew(id: bigint): Promise<number | Failure> {
    return this.#atLeader(
      () => this.#renewHere(id),
      (leader, ms) => this.#options.network.renewLease(leader, id, ms),
      0,
    );
  }

  /**
   * Renews leases at the leader, in one batch with those of other callers. Resolves to the TTLs of
   * the leases before the first one that needs `renew`. The leases after that one need `renew`,
   * too: answers go out in order, and their TTLs would be out of date by then.
   */
  async renewTogether(ids: readonly bigint[]): Promise<readonly number[] | Failure> {
    const ttls = await this.#batches.add(ids);
    if (isFailure(ttls)) return ttls;
    const gap = ttls.indexOf(undefined);
    return (gap < 0 ? ttls : ttls.slice(0, gap)) as readonly number[];
  }

  #sendBatch(ids: readonly bigint[]): Promise<PeerTtls | Failure> {
    return this.#atLeader<PeerTtls>(
      () => this.#renewBatchHere(ids),
      (leader, ms) => this.#options.network.renewLeases(leader, ids, ms),
      [],
    );
  }

  /** The remaining time of a lease. `ttlSeconds` is -1 if there is no such lease. */
  timeToLive(id: bigint, keys: boolean): Promise<PeerLease | Failure> {
    return this.#atLeader(
      () => this.#timeToLiveHere(id, keys),
      (leader, ms) => this.#options.network.timeToLive(leader, { lease: id, keys }, ms),
      GONE,
    );
  }

  /**
   * Answers a renewal that another member has forwarded. If this member does not lead, it refuses,
   * and does not forward the request again.
   */
  answerRenewal(id: bigint): Promise<PeerReply<number>> {
    return this.#answer(() => this.#renewHere(id), isGoneTtl);
  }

  answerBatch(ids: readonly bigint[]): Promise<PeerReply<PeerTtls>> {
    return this.#answer(() => this.#renewBatchHere(ids));
  }

  answerTimeToLive(id: bigint, keys: boolean): Promise<PeerReply<PeerLease>> {
    return this.#answer(() => this.#timeToLiveHere(id, keys), isGoneLease);
  }

  async #answer<T>(
    here: () => Promise<T | Failure>,
    isGone?: (value: T) => boolean,
  ): Promise<PeerReply<T>> {
    const { leadership } = this.#options;
    // The wait for committed entries to be applied is not cut off after a second, as it is in etcd.
    // With that limit, a leader that is slow to apply would never answer.
    const value = leadership.isOwn ? await leadership.whileLeaderStays(here()) : undefined;
    if (value === undefined) return { kind: "refused", failure: fail("notPrimaryLessor") };
    if (isFailure(value)) {
      if (value === fail("timeout")) return { kind: "unreached", reason: value.message };
      return { kind: "refused", failure: value };
    }
    return isGone?.(value)
      ? { kind: "refused", failure: fail("leaseNotFound") }
      : { kind: "value", value };
  }

  #atLeader<T>(
    here: () => Promise<T | Failure>,
    there: (leader: bigint, timeoutMs: number) => Promise<PeerReply<T>>,
    gone: T,
  ): Promise<T | Failure> {
    const { leadership } = this.#options;
    return leadership.reach(async (leader, timeoutMs) => {
      if (leadership.isOwn) {
        const value = await here();
        // A leader whose disk is stalled hands over, and its successor gets the next attempt.
        const isPassing = value === fail("notPrimaryLessor") || value === fail("diskStalled");
        return isPassing ? undefined : value;
      }
      const reply = await there(leader, timeoutMs);
      if (reply.kind === "value") return reply.value;
      const isGone = reply.kind === "refused" && reply.failure === fail("leaseNotFound");
      return isGone ? gone : undefined;
    });
  }

  /**
   * Runs `work` once a quorum has confirmed this leader, and all that was committed by then is
   * applied.
   */
  async #asLeader<T>(work: () => T | Promise<T | Failure>): Promise<T | Failure> {
    const { state, leadership, caughtUp } = this.#options;
    const { pauses } = leadership;
    const failure = await caughtUp();
    if (failure !== undefined) return failure;
    if (!state.lessor.isPrimary) return fail("notPrimaryLessor");
    leadership.confirmed(pauses);
    return work();
  }

  /**
   * Renews a batch as the leader. A lease that would have to wait for the log gets undefined
   * instead of a TTL, because waiting would hold up the leases of other clients. One entry clears
   * their checkpoints meanwhile, so that they do not need one each.
   */
  #renewBatchHere(ids: readonly bigint[]): Promise<PeerTtls | Failure> {
    const { state, leaseExpiry, time } = this.#options;
    const needsClearing = (lease: Lease): boolean =>
      leaseExpiry.hasCheckpoint(lease) && !state.lessor.isExpired(lease, time.now());
    return this.#asLeader(() => {
      const leases = ids.map((id) => state.lessor.get(id));
      const waiting = leases.filter((lease) => lease !== undefined).filter(needsClearing);
      if (waiting.length > 1) void leaseExpiry.clearCheckpoint(...waiting);
      return leases.map((lease) => (lease === undefined ? 0 : this.#renewWithoutLog(lease)));
    });
  }

  #renewHere(id: bigint): Promise<number | Failure> {
    return this.#asLeader<number>(() => this.#renewAfterLog(id));
  }

  /**
   * Renews a lease and resolves to its TTL in seconds, or to 0 if it is gone. An expired lease is
   * not renewed: the answer waits for its revoke. A lease with a checkpoint first waits for the
   * entry that clears the checkpoint.
   */
  async #renewAfterLog(id: bigint): Promise<number | Failure> {
    const { state, leaseExpiry, time } = this.#options;
    const { lessor } = state;
    const lease = lessor.get(id);
    if (lease === undefined) return 0;
    if (lessor.isExpired(lease, time.now())) {
      return (await leaseExpiry.revoked(lease)) ? 0 : fail("timeout");
    }
    if (!leaseExpiry.hasCheckpoint(lease)) return lessor.renew(lease, time.now());
    const failure = await leaseExpiry.clearCheckpoint(lease);
    if (!lessor.isPrimary || failure === fail("notLeader")) return fail("notPrimaryLessor");
    return failure ?? this.#renewAfterLog(id);
  }

  async #timeToLiveHere(id: bigint, keys: boolean): Promise<PeerLease | Failure> {
    const failure = await this.#options.caughtUp();
    if (failure !== undefined) return failure;
    const { state, time } = this.#options;
    const { lessor } = state;
    if (!lessor.isPrimary) return fail("notPrimaryLessor");
    const lease = lessor.get(id);
    const now = time.now();
    if (lease === undefined) return GONE;
    return {
      ttlSeconds: lessor.remainingSeconds(lease, now),
      grantedSeconds: lease.ttlSeconds,
      keys: keys ? Array.from(lease.keys, keyToBytes) : [],
    };
  }
}

const GONE: PeerLease = { ttlSeconds: -1, grantedSeconds: 0, keys: [] };

const isGoneTtl = (ttlSeconds: number): boolean => ttlSeconds === 0;
const isGoneLease = ({ ttlSeconds }: PeerLease): boolean => ttlSeconds < 0;

function isFailure(value: unknown): value is Failure {
  return typeof value === "object" && value !== null && "code" in value;
}
