import { api, type InternalRequest, REQUEST } from "../../wire/proto/index.ts";
import type { Origin } from "../times/index.ts";

/** When, by whom and why the request of an entry was made. */
export function originOf({ timeMs, user, cause, field }: InternalRequest): Origin {
  // The leader revokes an expired lease in the name of root, who has not done it.
  if (cause === api.CAUSE.LEASE_EXPIRED) return { timeMs, author: "", cause };
  const usual = field === REQUEST.leaseRevoke ? api.CAUSE.LEASE_REVOKED : api.CAUSE.REQUEST;
  return { timeMs, author: user, cause: cause || usual };
}
