/**
 * `quord/client`: the client for programs. `api/` has its types and errors, which name nothing else
 * of quord. The other files build it on `core` and `recipes`, as quordctl and the proxy do.
 */
export { connect } from "./connect.ts";
export type { Client, KeySpace } from "./api/client.ts";
export type {
  ClientOptions,
  Connection,
  ConnectionState,
  ConnectOptions,
  LogEntry,
  Provided,
  TlsOptions,
} from "./api/connection.ts";
export type {
  Bytes,
  CallOptions,
  DeleteOptions,
  DeleteResult,
  Entry,
  KeepLease,
  Keys,
  Point,
  PutOptions,
  PutResult,
  Range,
  RangeOptions,
  ReadOptions,
  UpdateOptions,
  Updater,
} from "./api/keys.ts";
export { compare, op } from "./operations.ts";
export type {
  Comparison,
  Comparisons,
  Operation,
  Operations,
  Relation,
  Txn,
  TxnResult,
} from "./api/txn.ts";
export type { Watcher, WatchEvent, WatchOptions } from "./api/watch.ts";
export type {
  Change,
  Diff,
  Difference,
  DiffOptions,
  History,
  HistoryOptions,
  Moment,
  PreviewOptions,
  RollbackCounts,
  RollbackOptions,
  RollbackPreview,
  RollbackResult,
} from "./api/history.ts";
export type { Leadership, Lease, LeaseOptions, Lock, Locks, Session } from "./api/leases.ts";
export type { LiveCopy } from "./api/copies.ts";
export { type CacheOptions, type LiveCache, watchCache } from "./cache.ts";
export { type ConfigOptions, type LiveConfig, watchConfig } from "./config/watch-config.ts";
export { register, type RegisterOptions, type Registration } from "./services/register.ts";
export {
  discover,
  type DiscoverOptions,
  type Instance,
  type Service,
} from "./services/discover.ts";
export type {
  Auth,
  Member,
  Members,
  Permission,
  Role,
  Roles,
  Status,
  User,
  Users,
} from "./api/admin.ts";
export type {
  ListedPolicy,
  Policies,
  Policy,
  PolicyMember,
  PolicyResult,
  StoredPolicy,
  Usage,
  UsageCounts,
  UsageOptions,
} from "./api/policies.ts";
export type { Issue, Schema } from "./api/schema.ts";
export {
  AuthError,
  ClosedError,
  CompactedError,
  ConflictError,
  InvalidArgumentError,
  LeaseLostError,
  LockLostError,
  PermissionDeniedError,
  PolicyError,
  QuordError,
  ResourceExhaustedError,
  TimeoutError,
  TimeUnknownError,
  UnavailableError,
  ValidationError,
} from "./api/errors.ts";
