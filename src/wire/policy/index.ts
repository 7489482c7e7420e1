/**
 * What members and clients both know of policies. A policy says what one prefix may hold, and is an
 * ordinary key. `policy.ts` has its format, and `refusals.ts` the errors that a policy causes.
 * `files.ts` says which keys are files. `holders.ts` has the terms of shares, which need no policy.
 */
export { type FileFormat, fileFormatOf, isSyntaxProblem, syntaxProblem } from "./files.ts";
export {
  amountText,
  exceededShare,
  type Holder,
  type HolderRow,
  holderText,
  isStoreShareExceeded,
  type Resource,
  RESOURCES,
  shareExceeded,
} from "./holders.ts";
export {
  checksValues,
  encodePolicy,
  isPolicyKey,
  isShallow,
  isTooLong,
  nameProblem,
  POLICY_LIMITS,
  POLICY_PREFIX,
  type Policy,
  type PolicyReading,
  policyKey,
  policyNameOf,
  readPolicy,
  readStoredPolicy,
} from "./policy.ts";
export { brokenPolicy, type Rule, RULES, refusal, ruleOfRefusal } from "./refusals.ts";
export { mapSubschemas } from "./schema-parts.ts";
export { formatSize } from "./size.ts";
