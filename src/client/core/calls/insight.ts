import { api } from "../../../wire/proto/index.ts";
import { unary } from "./call.ts";

/** Calls of quord's own service. etcd answers them with the code `unimplemented`. */
export const insight = {
  activity: unary("/quordpb.Insight/Activity", api.ActivityRequest, api.ActivityResponse),
  revisionAges: unary(
    "/quordpb.Insight/RevisionAges",
    api.RevisionAgesRequest,
    api.RevisionAgesResponse,
    "repeatable",
  ),
  peers: unary("/quordpb.Insight/Peers", api.PeersRequest, api.PeersResponse, "repeatable"),
} as const;
