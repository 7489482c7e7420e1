import { api } from "../../../wire/proto/index.ts";
import { streaming } from "./call.ts";

/** The call of `quord backup`. etcd answers it with the code `unimplemented`. */
export const backup = {
  entries: streaming("/quordpb.Backup/Entries", api.EntriesRequest, api.EntriesResponse),
} as const;
