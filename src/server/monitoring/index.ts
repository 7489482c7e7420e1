/**
 * The pages that say how a member is doing: `/health`, `/livez`, `/readyz`, `/metrics`, `/version`
 * and `/debug/`.
 */
export { Coalesced } from "./coalesced.ts";
export { withHeaderLog } from "./header-log.ts";
export { healthPage } from "./health.ts";
export { nameFields, startFields, tlsFields, urlFields, versionFields } from "./log-fields.ts";
export { standbyApi, standbyPages, type StandbySources } from "./standby.ts";
export { grpcFamilies } from "./metrics/grpc.ts";
export { Metrics, type Sources } from "./metrics/metrics.ts";
export { processFamilies, readProcess } from "./metrics/process.ts";
export { watchOpenFiles } from "./open-files.ts";
export { ClientPages, MetricsPages } from "./pages.ts";
export { findProfile, PROFILES_FOLDER } from "./profiles.ts";
