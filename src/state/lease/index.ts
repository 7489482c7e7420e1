/**
 * Leases: the keys attached to a lease are deleted when the lease expires or is revoked. Leases and
 * attachments are replicated. Expiry times are not: only the leader has them, by its own clock.
 */
export { encodeLeaseKey, type Lease } from "./lease.ts";
export {
  type Checkpoint,
  LEASE_TTL_SECONDS_MAX,
  type LeaseRefusal,
  Lessor,
  type LessorOptions,
} from "./lessor.ts";
