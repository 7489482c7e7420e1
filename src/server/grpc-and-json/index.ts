/** Takes the requests of clients off their connections: gRPC, JSON, WebSockets and plain pages. */
export { Access, apiCorsFields, isFromPage } from "./access.ts";
export { TOO_MANY_BODIES, uploads } from "./body.ts";
export { DRAIN_MS, type OnOverdue, waitWhile } from "./drain.ts";
export {
  type Exchange,
  type Fields,
  Http1Exchange,
  Http2Exchange,
  type RequestHead,
} from "./exchange.ts";
export { Gateway } from "./gateway.ts";
export { kept } from "./gateway-call.ts";
export { callType, ROUTES } from "./gateway-routes.ts";
export { GrpcServer, type GrpcServerOptions } from "./grpc-server.ts";
export { Http1Server, type Http1ServerOptions } from "./http1-server.ts";
export { Intake, type TurnBudget } from "./intake.ts";
export { type EncodedField, encodedFields, inParts } from "./json-parts.ts";
export { type Parts, PartWriter } from "./part-writer.ts";
export {
  errorPage,
  type Mount,
  type Page,
  type PageMaker,
  type Pages,
  Web,
  type WebOptions,
} from "./web.ts";
