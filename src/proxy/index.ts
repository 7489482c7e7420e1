/**
 * The two proxies in front of a cluster. `tcp-gateway.ts` forwards connections. `grpc-proxy.ts`
 * forwards calls through a `Client`, and shares watches, renewals of leases and cached ranges among
 * callers with the same token. Their flags, ports and pages are in `server/proxies/`.
 */
export { GrpcProxy } from "./grpc-proxy.ts";
export { PROXIED_METHODS } from "./methods.ts";
export { leadsBack, type Target, TcpGateway } from "./tcp-gateway.ts";
