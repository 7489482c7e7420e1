import type { RequestHead } from "../grpc-and-json/index.ts";
import { findRevision, listChanges, listDifferences } from "./handlers/history.ts";
import { deleteKey, deletePrefix, getKey, putKey } from "./handlers/keys.ts";
import { listKeys } from "./handlers/listing.ts";
import {
  deletePolicy,
  getPolicy,
  listPolicies,
  putPolicy,
  showUsage,
} from "./handlers/policies.ts";
import { unescapeBytes } from "./handlers/query.ts";
import type { Handler } from "./handlers/request.ts";
import { makeRollback, showRollback } from "./handlers/rollback.ts";
import { deregister, findService, listServices, register } from "./handlers/services.ts";
import { watchKeys } from "./handlers/watch.ts";
import { unknownPath } from "./unknown-path.ts";

export interface Operation {
  readonly handler: Handler;
  /** The names of the query parameters that the operation accepts. */
  readonly parameters: readonly string[];
  /** The operation obeys `If-Match` and `If-None-Match`. */
  readonly isConditional?: true;
  /** The response may never end. */
  readonly isStream?: true;
  /**
   * The handler uses a queue that requests of other connections share. So a request waits until its
   * own client has read its earlier answers before it joins the queue, and a slow client cannot
   * hold the queue up.
   */
  readonly blocksQueue?: true;
}

type Operations = Readonly<Record<string, Operation>>;

const KEY: Operations = {
  GET: { handler: getKey, parameters: ["rev", "at"], isConditional: true },
  PUT: { handler: putKey, parameters: ["ttl"], isConditional: true },
  DELETE: { handler: deleteKey, parameters: [], isConditional: true },
};

/**
 * The same operations for `?key=`. Clients and proxies rewrite `//` and `..` in a path, but leave
 * the query alone.
 */
const KEY_IN_QUERY: Operations = Object.fromEntries(
  Object.entries(KEY).map(([method, operation]) => [
    method,
    { ...operation, parameters: ["key", ...operation.parameters] },
  ]),
);

const describe: Handler = async ({ reply }) => reply.json((await import("./openapi.ts")).OPENAPI);

/**
 * All paths of the API, with their operations by HTTP method. `{key}` takes the rest of the path,
 * other variables one segment.
 */
export const ROUTES: Readonly<Record<string, Operations>> = {
  "/v1/keys/{key}": KEY,
  "/v1/keys": {
    GET: {
      handler: listKeys,
      parameters: ["prefix", "delimiter", "after", "limit", "rev", "at", "values"],
    },
    PUT: KEY_IN_QUERY["PUT"]!,
    DELETE: { handler: deletePrefix, parameters: ["prefix"] },
  },
  "/v1/watch": {
    GET: { handler: watchKeys, parameters: ["prefix", "key", "since", "once"], isStream: true },
  },
  "/v1/history": {
    GET: {
      handler: listChanges,
      parameters: [
        "prefix",
        "key",
        "since",
        "until",
        "by",
        "limit",
        "values",
        "previous",
        "cursor",
      ],
    },
  },
  "/v1/diff": {
    GET: {
      handler: listDifferences,
      parameters: ["prefix", "key", "from", "to", "limit", "values", "after"],
    },
  },
  "/v1/revision": { GET: { handler: findRevision, parameters: ["at"] } },
  "/v1/rollback": {
    GET: { handler: showRollback, parameters: ["prefix", "key", "to"] },
    POST: { handler: makeRollback, parameters: ["prefix", "key", "to", "seen"] },
  },
  "/v1/services": { GET: { handler: listServices, parameters: [], blocksQueue: true } },
  "/v1/services/{name}": { GET: { handler: findService, parameters: ["health", "tag"] } },
  "/v1/services/{name}/{address}": {
    PUT: { handler: register, parameters: ["ttl"] },
    DELETE: { handler: deregister, parameters: [] },
  },
  "/v1/policies": { GET: { handler: listPolicies, parameters: [] } },
  "/v1/policies/{name}": {
    GET: { handler: getPolicy, parameters: [] },
    PUT: { handler: putPolicy, parameters: ["dryRun"] },
    DELETE: { handler: deletePolicy, parameters: [] },
  },
  "/v1/usage": { GET: { handler: showUsage, parameters: ["prefix", "depth"] } },
  "/v1/openapi.json": { GET: { handler: describe, parameters: [] } },
};

/** The operations of a request's path, and the variable parts of that path. Throws `Problem`. */
export function route(head: RequestHead): { operations: Operations; parts: Uint8Array[] } {
  const { rawPath, rawQuery } = head;
  if (rawPath === "/v1/keys" && /(^|&)key=/.test(rawQuery)) {
    return { operations: KEY_IN_QUERY, parts: [] };
  }
  const { path, variables } = templateOf(rawPath);
  const operations = ROUTES[path];
  if (operations !== undefined) return { operations, parts: variables.map(unescapeBytes) };
  throw unknownPath(rawPath);
}

/** Splits a path into its template, as `ROUTES` spells it, and its variable parts. */
function templateOf(rawPath: string): { path: string; variables: string[] } {
  const [, key] = /^\/v1\/keys\/(.*)$/s.exec(rawPath) ?? [];
  if (key !== undefined) return { path: "/v1/keys/{key}", variables: [key] };
  const [, policy] = /^\/v1\/policies\/([^/]+)$/.exec(rawPath) ?? [];
  if (policy !== undefined) return { path: "/v1/policies/{name}", variables: [policy] };
  const [, name, address] = /^\/v1\/services\/([^/]+)(?:\/([^/]+))?$/.exec(rawPath) ?? [];
  if (name === undefined) return { path: rawPath, variables: [] };
  return address === undefined
    ? { path: "/v1/services/{name}", variables: [name] }
    : { path: "/v1/services/{name}/{address}", variables: [name, address] };
}
