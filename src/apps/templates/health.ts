export type { HealthCheck } from "../programs/index.ts";
