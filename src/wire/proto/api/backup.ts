import { bool, bytes, int64, type MessageOf, message, one, uint32, uint64 } from "../schema.ts";
import { ResponseHeader } from "./store.ts";

/** quord's own service. `proto/quordpb/backup.proto` explains the fields. */

export const EntriesRequest = message("quordpb.EntriesRequest", { from_index: uint64(1) });
export type EntriesRequest = MessageOf<typeof EntriesRequest>;

export const ReplaySettings = message("quordpb.ReplaySettings", {
  lease_ttl_seconds_min: int64(1),
  learners_max: uint32(2),
  persist_checkpoints: bool(3),
  quota_bytes: int64(4),
});
export type ReplaySettings = MessageOf<typeof ReplaySettings>;

export const EntriesResponse = message("quordpb.EntriesResponse", {
  header: one(1, ResponseHeader),
  settings: one(2, ReplaySettings),
  entries: bytes(3),
  revision: int64(4),
  confirmed_index: uint64(5),
});
export type EntriesResponse = MessageOf<typeof EntriesResponse>;
