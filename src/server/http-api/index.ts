/**
 * The plain HTTP API under `/v1/`: keys, events and services for curl and any language. One set of
 * handlers serves members and the agent. In reading order: `routes.ts` lists the whole API;
 * `http-api.ts` takes a request to one of the `handlers/`; a handler calls etcd's API through
 * `calls/`, in the name of the caller; `backends/` carry the calls to the member's own dispatcher,
 * or to a cluster.
 */
export { CERTIFICATE_HINT, Problem, problemOf, shown } from "./calls/problem.ts";
export { jsonText, keyJson, pairJson } from "./handlers/json.ts";
export { Query, rangeOf } from "./handlers/query.ts";
export { Reply } from "./handlers/reply.ts";
export type { HttpApi } from "./http-api.ts";
export { type ClientMount, httpApiOfAdmitted, httpApiOfClient, httpApiOfMember } from "./mounts.ts";
