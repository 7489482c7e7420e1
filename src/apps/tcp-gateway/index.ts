/**
 * `quord gateway`: forwards TCP connections to the members of a cluster, and avoids members that
 * fail. `start.ts` has the flags.
 */
export { startGateway } from "./start.ts";
export { leadsBack } from "./tcp-gateway.ts";
