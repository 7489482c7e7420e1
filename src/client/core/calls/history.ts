import { api } from "../../../wire/proto/index.ts";
import { unary } from "./call.ts";

/** Calls of quord's service History. etcd and older quord answer with the code `unimplemented`. */
export const history = {
  changes: unary("/quordpb.History/Changes", api.ChangesRequest, api.ChangesResponse, "repeatable"),
  revisionAt: unary(
    "/quordpb.History/RevisionAt",
    api.RevisionAtRequest,
    api.RevisionAtResponse,
    "repeatable",
  ),
  times: unary("/quordpb.History/Times", api.TimesRequest, api.TimesResponse, "repeatable"),
  rollback: unary("/quordpb.History/Rollback", api.RollbackRequest, api.RollbackResponse),
} as const;
