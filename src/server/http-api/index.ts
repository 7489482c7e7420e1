/**
 * The plain HTTP API under `/v1/`: keys, events and services for curl and any language. One set of
 * handlers serves members and the agent. In reading order: `routes.ts` is the API on one page;
 * `http-api.ts` takes a request to one of the `handlers/`; these make `calls/` in the name of the
 * caller; `backends/` carry those to the member's own dispatcher, or to a cluster.
 */
export { CERTIFICATE_HINT, Problem, problemOf, shown } from "./calls/problem.ts";
export { keyJson, pairJson } from "./handlers/json.ts";
export { Query, rangeOf } from "./handlers/query.ts";
export { Reply } from "./handlers/reply.ts";
export type { HttpApi } from "./http-api.ts";
export { type ClientMount, httpApiOfAdmitted, httpApiOfClient, httpApiOfMember } from "./mounts.ts";
