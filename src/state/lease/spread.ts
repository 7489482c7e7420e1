import type { Lease } from "./lease.ts";

/**
 * With more leases than this, expiries are spread, so that not too many fall into the same second.
 * etcd spreads them to 750 a second, from 1000 leases on, because it revokes no more; quord revokes
 * far more.
 */
const LEASES_UNSPREAD_MAX = 10_000;
const EXPIRIES_PER_SECOND = 7500;

/**
 * Delays expiries by whole seconds where more than `EXPIRIES_PER_SECOND` fall into one second
 * (etcd: `Promote`). `leases` must be in ascending order of expiry. Does nothing unless there are
 * more than `LEASES_UNSPREAD_MAX` leases.
 */
export function spread(leases: readonly Lease[]): void {
  if (leases.length <= LEASES_UNSPREAD_MAX) return;
  let nextWindow = leases[0]!.expiresAt + 1000;
  let inWindow = 0;
  for (const lease of leases) {
    if (lease.expiresAt > nextWindow) {
      nextWindow = lease.expiresAt + 1000;
      inWindow = 0;
    }
    lease.expiresAt += Math.floor(inWindow / EXPIRIES_PER_SECOND) * 1000;
    inWindow++;
  }
}
