/** How long a request may take (etcd: `ReqTimeout`). */
export const requestTimeoutMs = (electionMs: number): number => 5000 + 2 * electionMs;

/** How long connecting to another member may take (etcd: `peerDialTimeout`). */
export const dialTimeoutMs = (electionMs: number): number => 1000 + electionMs;

/**
 * For how long a new leader accepts proposals of the previous term, which the former leader
 * forwards.
 */
export const lateProposalMs = (electionMs: number): number => electionMs / 5;

/** For how long the lease clock may run each time that a quorum has answered a heartbeat. */
export const leaseAllowanceMs = (tickMs: number): number => Math.max(300, 3 * tickMs);
