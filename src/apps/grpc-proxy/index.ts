/**
 * `quord grpc-proxy`: forwards calls through a `Client`, and shares watches, renewals of leases and
 * cached ranges among callers with the same token. `start/` has the flags, ports and pages.
 */
export { startGrpcProxy } from "./start/start.ts";
