/**
 * State that a client maintains across connections: watches that resume, and leases that are
 * renewed. Copies of ranges, sessions, locks, elections and registrations are built on these two.
 * `guarded-txn.ts` writes many keys at once, unless their range has changed.
 */
export { observeLeader } from "./election.ts";
export {
  commitGuarded,
  commitSteps,
  type GuardedTxn,
  isTooLarge,
  type SendTxn,
  TxnOverLimit,
} from "./guarded-txn.ts";
export { keepAlive, keepAliveOnce } from "./keep-alive.ts";
export { Mutex, SessionExpired } from "./mutex.ts";
export {
  type CopiedPair,
  type Further,
  type FurtherKeys,
  NEWEST_KEY,
  PrefixCopy,
  type TextPair,
  textPairOf,
} from "./prefix-copy.ts";
export { type Copy, RangeFollower } from "./range-follower.ts";
export { decodeEndpoint, encodeEndpoint, Registration } from "./registration.ts";
export { covers, overlap, rangeOfSelection, type Selection } from "./selection.ts";
export { attemptMsFor, Session } from "./session.ts";
export { CALL_MS, LeaseKeeper, type Pause, RETRY } from "./lease-keeper.ts";
export { oldestOf, queueOf, waitForDelete, waitWhile } from "./waiting.ts";
export { type WatchAnswer, WatchClient } from "./watch-client.ts";
export { NO_RESUME, WATCH, Watch, whyCanceled } from "./watch.ts";
