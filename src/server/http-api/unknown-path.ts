import { keyToBytes } from "../../common/base/index.ts";
import { Problem, shown } from "./calls/problem.ts";

/** Consul's API begins with `/v1/`, too. The first row that a path begins with applies. */
const IN_PLACE_OF_CONSUL: Readonly<Record<string, string>> = {
  "/v1/kv/": "/v1/keys/KEY for a value and /v1/keys?prefix=PREFIX for a list",
  "/v1/agent/service/register": "PUT /v1/services/NAME/HOST:PORT?ttl=30, and repeat it to renew",
  "/v1/agent/service/deregister": "DELETE /v1/services/NAME/HOST:PORT",
  "/v1/agent/services": "/v1/services",
  "/v1/agent/check/": 'PUT /v1/services/NAME/HOST:PORT?ttl=30, or the checks of "quord agent"',
  "/v1/catalog/register": "PUT /v1/services/NAME/HOST:PORT?ttl=30, and repeat it to renew",
  "/v1/catalog/deregister": "DELETE /v1/services/NAME/HOST:PORT",
  "/v1/catalog/": "/v1/services for all services and /v1/services/NAME for one",
  "/v1/health/": "/v1/services/NAME for the healthy instances",
  "/v1/session/": 'PUT /v1/keys/KEY?ttl=30 for a key that expires, or "quordctl lock"',
  "/v1/status/": '/health, or "quordctl endpoint status"',
};

/** The answer to a path that the API does not have. */
export function unknownPath(rawPath: string): Problem {
  const consul = Object.keys(IN_PLACE_OF_CONSUL).find((start) => `${rawPath}/`.startsWith(start));
  const advice =
    consul === undefined
      ? "/v1/openapi.json describes all paths"
      : `in place of Consul's ${consul}, use ${IN_PLACE_OF_CONSUL[consul]}`;
  return new Problem(404, `there is no path ${shown(keyToBytes(rawPath))}; ${advice}`);
}
