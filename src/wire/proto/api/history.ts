import {
  bool,
  bytes,
  enumeration,
  int64,
  many,
  type MessageOf,
  message,
  one,
  oneof,
  string,
} from "../schema.ts";
import { EVENT_TYPE, KeyValue, ResponseHeader } from "./store.ts";

/** When keys were changed, and by whom. `proto/quordpb/history.proto` explains the fields. */

/** What caused a revision. The numbers are also stored in the log and in the page file. */
export const CAUSE = {
  UNKNOWN: 0,
  REQUEST: 1,
  LEASE_REVOKED: 2,
  LEASE_EXPIRED: 3,
  ROLLBACK: 4,
} as const;

/**
 * The default and the maximum number of changes in a page, and the most revisions in a
 * TimesRequest.
 */
export const HISTORY_LIMITS = { changesDefault: 100, changes: 1000, revisions: 10_000 } as const;

export const ChangesRequest = message("quordpb.ChangesRequest", {
  key: bytes(1),
  range_end: bytes(2),
  min_revision: int64(3),
  max_revision: int64(4),
  since_ms: int64(5),
  author: string(6),
  limit: int64(7),
  keys_only: bool(8),
  prev_kv: bool(9),
  cursor: bytes(10),
});
export type ChangesRequest = MessageOf<typeof ChangesRequest>;

export const Change = message("quordpb.Change", {
  type: enumeration(1, EVENT_TYPE),
  kv: one(2, KeyValue),
  prev_kv: one(3, KeyValue),
  time_ms: int64(4),
  author: string(5),
  cause: enumeration(6, CAUSE),
});
export type Change = MessageOf<typeof Change>;

export const ChangesResponse = message("quordpb.ChangesResponse", {
  header: one(1, ResponseHeader),
  changes: many(one(2, Change)),
  cursor: bytes(3),
  compact_revision: int64(4),
});
export type ChangesResponse = MessageOf<typeof ChangesResponse>;

export const RevisionAtRequest = message("quordpb.RevisionAtRequest", { time_ms: int64(1) });
export type RevisionAtRequest = MessageOf<typeof RevisionAtRequest>;

export const RevisionAtResponse = message("quordpb.RevisionAtResponse", {
  header: one(1, ResponseHeader),
  revision: int64(2),
  time_ms: int64(3),
  clock_went_back: bool(4),
});
export type RevisionAtResponse = MessageOf<typeof RevisionAtResponse>;

export const TimesRequest = message("quordpb.TimesRequest", { revisions: many(int64(1)) });
export type TimesRequest = MessageOf<typeof TimesRequest>;

export const TimesResponse = message("quordpb.TimesResponse", {
  header: one(1, ResponseHeader),
  times_ms: many(int64(2)),
});
export type TimesResponse = MessageOf<typeof TimesResponse>;

/**
 * The limits of one rollback: the keys in its range at either revision, the keys that it writes,
 * and the bytes of its log entry. The entry stays below 10 MiB, the largest request limit that etcd
 * advises.
 */
export const ROLLBACK_LIMITS = { keys: 50_000, writes: 20_000, bytes: 8 * 1024 * 1024 } as const;

export const RollbackRequest = message("quordpb.RollbackRequest", {
  key: bytes(1),
  range_end: bytes(2),
  to_revision: int64(3),
  seen_revision: int64(4),
  dry_run: bool(5),
});
export type RollbackRequest = MessageOf<typeof RollbackRequest>;

export const RollbackResponse = message("quordpb.RollbackResponse", {
  header: one(1, ResponseHeader),
  revision: int64(2),
  created: int64(3),
  updated: int64(4),
  deleted: int64(5),
  skipped: many(bytes(6)),
  has_lease: oneof("leases", bool(7)),
});
export type RollbackResponse = MessageOf<typeof RollbackResponse>;
