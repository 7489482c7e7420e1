import { api, type InternalRequest, REQUEST } from "../../wire/proto/index.ts";
import { ROOT } from "../auth/index.ts";
import type { Origin } from "../times/index.ts";

/** When, by whom and why the request of an entry was made. */
export function originOf({ timeMs, user, cause, field }: InternalRequest): Origin {
  // The leader revokes an expired lease in the name of root, but root is not recorded as the
  // author.
  if (cause === api.CAUSE.LEASE_EXPIRED) return { timeMs, author: "", cause };
  const usual = field === REQUEST.leaseRevoke ? api.CAUSE.LEASE_REVOKED : api.CAUSE.REQUEST;
  return { timeMs, author: user, cause: cause || usual };
}

/**
 * Whether the request is a revoke of a lease that could be either an expiry or a user's request: it
 * has no time, as in entries of etcd, and is from root or from no user. A leader of etcd does not
 * mark its expiries, and may have lost the leadership by the time that it proposes one.
 */
export function hasUnclearOrigin({ timeMs, user, field }: InternalRequest): boolean {
  return field === REQUEST.leaseRevoke && timeMs === 0 && (user === ROOT || user === "");
}
