/** Programs: what the agent does for a program whose files have changed. */
export type { Drain, Drainer, DrainOptions, Reload } from "./drainer.ts";
export type { HealthCheck, Unhealthy } from "./health.ts";
export { type Failure, runReload } from "./reload.ts";
