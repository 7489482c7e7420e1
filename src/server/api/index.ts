/**
 * The API of etcd. `methods.ts` lists all methods; `dispatcher.ts` takes a call to its handler;
 * `handlers/` has a file for each gRPC service; `access/` finds out which user calls;
 * `admission/` checks writes before the log, and then asks `policies/guard.ts`;
 * `audit/` makes the audit lines;
 * `insight/` keeps the counts and times that quordctl shows; `api-server.ts` puts the parts together.
 */
export type {
  CredentialsPort,
  PasswordPort,
  SignedTokenPort,
  SimpleTokenPort,
  VerifiedToken,
} from "./access/ports.ts";
export type { AuditPort } from "./audit/auditor.ts";
export { ApiServer } from "./api-server.ts";
export type { MemoryBudget, MemoryLevel, MemoryPort } from "./context.ts";
export type { SchemaAnswer, SchemaJob, SchemaPort } from "./schemas/port.ts";
export { ClientRequests, type RequestTally } from "./stats/client-requests.ts";
export { METHODS, type Method } from "./methods.ts";
export type { EnforcedPolicy, PolicySet } from "./policies/policy-set.ts";
export { malformed, STREAM_MALFORMED } from "./malformed.ts";
export { WATCH_REFUSALS } from "./handlers/watch-call.ts";
export { sendPaced } from "./streams.ts";
export type { Connections } from "./shares/connections.ts";
export { Tally } from "./shares/tally.ts";
