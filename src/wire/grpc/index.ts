/**
 * gRPC over HTTP/2: messages, statuses, metadata, deadlines and compression, with the same answers
 * as grpc-go. A server has one `GrpcService` and a `GrpcServerConnection` for each client. A client
 * has a `GrpcClientConnection`. The connections take and return bytes, and use no sockets.
 */
export type {
  CallHandler,
  PlainCall,
  PlainHandler,
  ServerCall,
} from "./call.ts";
export {
  CallHooks,
  type CallObserver,
  type PlannedWrites,
} from "./call-hooks.ts";
export { type Caller, callerOf } from "./caller.ts";
export { DEADLINE_EXCEEDED } from "./grpc-call.ts";
export { GrpcClientConnection, type GrpcClientOptions } from "./client.ts";
export type { ClientCallEvents, ClientCallOptions, GrpcClientCall } from "./client-call.ts";
export { Metadata } from "./metadata.ts";
export { type CallType, MethodStats } from "./method-stats.ts";
export { GrpcServerConnection } from "./server.ts";
export { GrpcService, type GrpcServiceOptions, type Gzip } from "./service.ts";
export type { Attributes, Span } from "./span.ts";
export { CANCELED, Code, codeName, type GrpcStatus, OK } from "./status.ts";
export { INSTANT_MS, TIMEOUT_UNIT_MS } from "./timeout.ts";
export { type Message, messageLength, type Ownership } from "../http2/index.ts";
