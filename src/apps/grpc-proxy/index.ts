/**
 * `quord grpc-proxy`: forwards calls through a `Client`, and shares watches, renewals of leases and
 * cached ranges among callers with the same token. `start/` has the flags, ports and pages.
 */
export { checkProxyFlags, type ProxyFlags, proxyFlags } from "./start/flags.ts";
export { openGrpcProxy, startGrpcProxy } from "./start/start.ts";
export { checkProxyTls } from "./start/tls.ts";
