import { api, encodeMessage, type Failure, REQUEST } from "../../../wire/proto/index.ts";
import type { Checkpoint, Lease, Lessor } from "../../../state/lease/index.ts";
import type { BasicLogger, TimePort } from "../ports.ts";
import type { ProposalWaiter } from "../writes/proposals.ts";

/**
 * Revokes that are proposed at a time. When half of them are done, the next ones follow: as fast as
 * the log allows, but leaving capacity for other requests.
 */
const REVOKES_MAX = 1000;

/**
 * Leases in a checkpoint entry, the same number as in etcd. One such entry is under way at a time.
 */
const CHECKPOINTS_MAX = 1000;

export interface LeaseExpiryOptions {
  readonly lessor: Lessor;
  readonly time: Pick<TimePort, "now">;
  readonly logger: BasicLogger;
  readonly propose: (field: number, request: Uint8Array, waiter: ProposalWaiter) => void;
  /** A revoke without a result is proposed again after this time. */
  readonly requestTimeoutMs: number;
}

/**
 * On the leader: revokes expired leases, and replicates the remaining time of long ones.
 *
 * Invariant: a revoke enters the log only in the term whose leader saw the lease expire, and that
 * leader renews no expired lease. So the pace of revokes decides only how late a lease ends.
 */
export class LeaseExpiry {
  readonly #options: LeaseExpiryOptions;
  readonly #lessor: Lessor;
  #revokes = 0;
  #isCheckpointing = false;
  /** For each lease, the latest checkpoint that was proposed and has not been cleared since. */
  readonly #proposed = new WeakMap<Lease, Checkpoint>();
  #waiting: { lease: Lease; until: number; done: (gone: boolean) => void }[] = [];
  /** Number of expired leases that were revoked. */
  expired = 0;

  constructor(options: LeaseExpiryOptions) {
    this.#options = options;
    this.#lessor = options.lessor;
  }

  check(): void {
    if (!this.#lessor.isPrimary) return;
    this.#revokeExpired();
    this.#proposeCheckpoints();
  }

  /** Resolves to true when the expired lease is removed, or to false if that takes too long. */
  revoked(lease: Lease): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const until = this.#options.time.now() + this.#options.requestTimeoutMs;
    this.#waiting.push({ lease, until, done: resolve });
    return promise;
  }

  /**
   * Answers the callers of `revoked`. To be called after entries were applied, and at intervals.
   */
  settle(): void {
    if (this.#waiting.length === 0) return;
    const now = this.#options.time.now();
    this.#waiting = this.#waiting.filter(({ lease, until, done }) => {
      const gone = this.#lessor.get(lease.id) !== lease;
      if (!gone && now < until) return true;
      done(gone);
      return false;
    });
  }

  /**
   * Whether a new leader might go by a checkpoint of this lease, and so ignore a renewal. One that
   * was only proposed counts too, since it may yet be committed.
   */
  hasCheckpoint(lease: Lease): boolean {
    return lease.remainingSeconds > 0 || this.#proposed.has(lease);
  }

  /**
   * Proposes an entry that clears the leases' checkpoints, the remaining times that all members
   * have stored. Resolves to undefined when the entry is applied, or else to its failure.
   */
  async clearCheckpoint(...leases: Lease[]): Promise<Failure | undefined> {
    const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
    const proposed = new Map(leases.map((lease) => [lease, this.#proposed.get(lease)]));
    const clearings = leases.map(({ id }) => ({ ID: id, remainingTTL: 0 }));
    this.#checkpoint(clearings, resolve);
    const failure = await promise;
    for (const [lease, cleared] of failure === undefined ? proposed : []) {
      if (this.#proposed.get(lease) === cleared) this.#proposed.delete(lease);
    }
    return failure;
  }

  #revokeExpired(): void {
    const { time, propose, requestTimeoutMs: retryMs } = this.#options;
    let isRefused = false;
    const fail = (id: bigint, failure: Failure) => {
      this.#revokes--;
      isRefused = true;
      this.#warn(id, failure);
    };
    for (const { id } of this.#lessor.takeExpired(
      time.now(),
      REVOKES_MAX - this.#revokes,
      retryMs,
    )) {
      this.#revokes++;
      propose(REQUEST.leaseRevoke, encodeMessage(api.LeaseRevokeRequest, { ID: id }), {
        settle: ({ error }) => this.#revokeDone(error === undefined),
        fail: (failure) => fail(id, failure),
      });
      // The proposal was refused at once, so the rest would be too. `takeExpired` returns all these
      // leases again after `retryMs`.
      if (isRefused) return;
    }
  }

  #revokeDone(isGone: boolean): void {
    this.#revokes--;
    if (isGone) this.expired++;
    if (this.#revokes > REVOKES_MAX / 2 || !this.#lessor.isPrimary) return;
    if (this.#lessor.hasDue(this.#options.time.now())) this.#revokeExpired();
  }

  #warn(id: bigint, { message }: Failure): void {
    const hex = BigInt.asUintN(64, id).toString(16).padStart(16, "0");
    this.#options.logger.warn("failed to revoke lease", { "lease-id": hex, error: message });
  }

  #proposeCheckpoints(): void {
    if (this.#isCheckpointing) return;
    const checkpoints = this.#lessor.takeCheckpoints(this.#options.time.now(), CHECKPOINTS_MAX);
    if (checkpoints.length === 0) return;
    this.#isCheckpointing = true;
    for (const one of checkpoints) this.#proposed.set(this.#lessor.get(one.ID)!, one);
    this.#checkpoint(checkpoints, () => {
      this.#isCheckpointing = false;
      if (checkpoints.length === CHECKPOINTS_MAX) this.check();
    });
  }

  #checkpoint(
    checkpoints: api.LeaseCheckpoint[],
    done: (failure: Failure | undefined) => void,
  ): void {
    const request = encodeMessage(api.LeaseCheckpointRequest, { checkpoints });
    this.#options.propose(REQUEST.leaseCheckpoint, request, {
      settle: () => done(undefined),
      fail: done,
    });
  }
}
