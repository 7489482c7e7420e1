/** Rules that hold from the answer to a grant or a renewal until its TTL has passed. */
import type { LeaseFacts, Leases } from "./leases.ts";
import { rule } from "./rule.ts";

/** Each clock has its own origin and rate, so equal times may differ in their last bits. */
const ROUNDING_MS = 1e-6;

export interface OfLease {
  readonly leases: Leases;
  readonly lease: LeaseFacts;
  /** The simulated time on the member's machine. */
  readonly now: number;
  /** What the latest leader still gives the lease, and at which simulated time, if it does. */
  readonly left: { readonly ms: number; readonly at: number } | undefined;
}

export const expiresAfterTtl = rule<OfLease>(
  "a lease expires only when each TTL that a client was told has passed (guarantees.md)",
  ({ leases, lease }) => !lease.hasExpired || leases.owedMs(lease, lease.endedAt) <= ROUNDING_MS,
);

export const leaderKeepsLease = rule<OfLease>(
  "the latest leader gives a lease all the time that a client was told (etcd: Renew, Promote)",
  ({ leases, lease, left }) =>
    left === undefined || leases.owedMs(lease, left.at) <= Math.max(0, left.ms) + ROUNDING_MS,
);

export const checkpointKeepsLease = rule<OfLease>(
  "a committed checkpoint leaves a lease all the time that a client was told (etcd: Renew)",
  // The checkpoint may come from a machine that is ahead of this one.
  ({ leases, lease, now }) =>
    leases.owedMs(lease, Math.max(now, lease.checkpointedAt)) <= lease.checkpointMs + ROUNDING_MS,
);

export const memberKeepsLease = rule<Omit<OfLease, "left"> & { readonly checkpointMs: number }>(
  "the checkpoint that a member remembers leaves a lease all the time that a client was told " +
    "(etcd: Promote)",
  ({ leases, lease, now, checkpointMs }) => leases.owedMs(lease, now) <= checkpointMs + ROUNDING_MS,
);
