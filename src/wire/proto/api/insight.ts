import {
  bytes,
  id,
  int64,
  many,
  type MessageOf,
  message,
  one,
  string,
  uint32,
  uint64,
} from "../schema.ts";
import { Member } from "./cluster.ts";
import { ResponseHeader } from "./store.ts";

/** quord's own service. `proto/quordpb/insight.proto` explains the fields. */

export const ActivityRequest = message("quordpb.ActivityRequest", {
  duration_ms: uint32(1),
  depth: uint32(2),
});
export type ActivityRequest = MessageOf<typeof ActivityRequest>;

/** The longest `duration_ms` that a member accepts. */
export const ACTIVITY_LIMITS = { durationMs: 60_000 } as const;

export const PrefixTraffic = message("quordpb.PrefixTraffic", {
  prefix: bytes(1),
  reads: uint64(2),
  read_bytes: uint64(3),
  writes: uint64(4),
  written_bytes: uint64(5),
});
export type PrefixTraffic = MessageOf<typeof PrefixTraffic>;

export const PrefixWatchers = message("quordpb.PrefixWatchers", {
  prefix: bytes(1),
  watchers: uint64(2),
  behind: uint64(3),
});
export type PrefixWatchers = MessageOf<typeof PrefixWatchers>;

export const SlowRequest = message("quordpb.SlowRequest", {
  age_ms: uint64(1),
  duration_ms: uint64(2),
  method: string(3),
  client: string(4),
  request: string(5),
});
export type SlowRequest = MessageOf<typeof SlowRequest>;

export const ActivityResponse = message("quordpb.ActivityResponse", {
  header: one(1, ResponseHeader),
  duration_ms: uint64(2),
  calls: uint64(3),
  events: uint64(4),
  traffic: many(one(5, PrefixTraffic)),
  watchers: many(one(6, PrefixWatchers)),
  slow_requests: many(one(7, SlowRequest)),
});
export type ActivityResponse = MessageOf<typeof ActivityResponse>;

export const RevisionAgesRequest = message("quordpb.RevisionAgesRequest", {});

export const RevisionSpan = message("quordpb.RevisionSpan", {
  last_revision: int64(1),
  min_age_ms: uint64(2),
  max_age_ms: uint64(3),
});
export type RevisionSpan = MessageOf<typeof RevisionSpan>;

export const RevisionAgesResponse = message("quordpb.RevisionAgesResponse", {
  header: one(1, ResponseHeader),
  spans: many(one(2, RevisionSpan)),
});
export type RevisionAgesResponse = MessageOf<typeof RevisionAgesResponse>;

export const PeersRequest = message("quordpb.PeersRequest", {});

export const PeersResponse = message("quordpb.PeersResponse", {
  header: one(1, ResponseHeader),
  members: many(one(2, Member)),
  connected: many(id(3)),
});
export type PeersResponse = MessageOf<typeof PeersResponse>;
