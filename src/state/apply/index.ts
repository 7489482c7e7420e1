/**
 * Applies committed entries to the store, the leases, the users and the member list, and makes the
 * answers for their proposers. `state.ts` has one switch for all requests. All members do the same
 * with an entry: no clock, no chance and no local setting decides. Only the answer may depend on
 * the quota of this member.
 *
 * `write.ts` applies a put, delete or txn: `survey.ts` finds its cost and checks its permissions,
 * and `txn.ts` runs it. Each step is `Eager`, as `base/slices.ts` defines it.
 */
export { Alarms } from "./alarms.ts";
export type { Applied } from "./applied.ts";
export { assembleState, readState } from "./assemble.ts";
export { Audit, isOfOlderRelease } from "./audit.ts";
export { checkKey, checkPut, checkRange, FORM_CHECK } from "./checks.ts";
export { BUMPED_REVISION_MAX, checkStoredRevision } from "./exact-revisions.ts";
export {
  costOf,
  LEASE_COST,
  Quota,
  QUOTA_BYTES_ADVISED_MAX,
  QUOTA_BYTES_DEFAULT,
  ROOMY_SHARE,
} from "./quota.ts";
export type { MemberChange } from "./member-change.ts";
export { hasUnclearOrigin } from "./origin.ts";
export { hasOverlaps } from "./overlaps.ts";
export { PermissionCheck } from "./permissions.ts";
export { type Message, Replies } from "./replies.ts";
export { RollbackPlan } from "./rollback.ts";
export {
  type Clock,
  State,
  type StateOptions,
} from "./state.ts";
export { storedIndexOf, storedTermOf } from "./stored-position.ts";
export { untoldQuota } from "./stored-quota.ts";
export { inspect, weightOf } from "./survey.ts";
export { isReadOnly, isSerializable, Transaction } from "./txn.ts";
export { TxnReply } from "./txn-reply.ts";
export { Unsupported } from "./unsupported.ts";
