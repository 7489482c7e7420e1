/**
 * The plain HTTP API under `/v1/`: keys, events and services for curl and any language. One set of
 * handlers serves members and the agent. In reading order: `routes.ts` is the API on one page;
 * `http-api.ts` takes a request to one of the `handlers/`; these make `calls/` in the name of the
 * caller; `backends/` carry those to the member's own dispatcher, or to a cluster.
 */
export { hasKnownHost } from "./guard.ts";
export type { HttpApi } from "./http-api.ts";
export { type ClientMount, httpApiOfClient, httpApiOfMember } from "./mounts.ts";
