/**
 * How much of the store each user holds. A record belongs to the author of its revision
 * until compaction removes it, and a lease to the user that asked for it. Both are in the log
 * entry, so it does not matter which member took the request. The counts decide only what a member
 * proposes, never what it applies. `holdings.ts` counts, and `lease-holders.ts` stores.
 */
export { type Account, Holdings, LEASE_BYTES, RECORD_BYTES } from "./holdings.ts";
