/** Rules that hold from the answer to a grant or a renewal until its TTL has passed. */
import type { LeaseFacts, Leases } from "./leases.ts";
import { rule } from "./rule.ts";

/** A machine that is blocked by a file call runs up to this far ahead of the simulated time. */
const AHEAD_MS = 50;

export interface OfLease {
  readonly leases: Leases;
  readonly lease: LeaseFacts;
  readonly now: number;
  /** What the latest leader still gives the lease, and at which simulated time, if it does. */
  readonly left: { readonly ms: number; readonly at: number } | undefined;
}

export const expiresAfterTtl = rule<OfLease>(
  "a lease expires only when each TTL that a client was told has passed (guarantees.md)",
  ({ leases, lease }) => !lease.hasExpired || leases.owedMs(lease, lease.endedAt) <= AHEAD_MS,
);

export const leaderKeepsLease = rule<OfLease>(
  "the latest leader gives a lease all the time that a client was told (etcd: Renew, Promote)",
  ({ leases, lease, left }) =>
    left === undefined || leases.owedMs(lease, left.at) <= Math.max(0, left.ms) + AHEAD_MS,
);

export const checkpointKeepsLease = rule<OfLease>(
  "a committed checkpoint leaves a lease all the time that a client was told (etcd: Renew)",
  ({ leases, lease, now }) => leases.owedMs(lease, now) <= lease.checkpointMs + AHEAD_MS,
);

export const memberKeepsLease = rule<Omit<OfLease, "left"> & { readonly checkpointMs: number }>(
  "the checkpoint that a member remembers leaves a lease all the time that a client was told " +
    "(etcd: Promote)",
  ({ leases, lease, now, checkpointMs }) => leases.owedMs(lease, now) <= checkpointMs + AHEAD_MS,
);
