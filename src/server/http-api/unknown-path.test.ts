import assert from "node:assert/strict";
import { test } from "node:test";
import { unknownPath } from "./unknown-path.ts";

test("a path of Consul is answered with the request that does its job", () => {
  for (const [path, advice] of Object.entries({
    "/v1/kv": /use \/v1\/keys\/KEY/,
    "/v1/agent/service/register": /use PUT \/v1\/services\/NAME/,
    "/v1/agent/service/deregister/web-1": /use DELETE \/v1\/services\/NAME/,
    "/v1/catalog/register": /use PUT/,
    "/v1/catalog/service/web": /use \/v1\/services/,
    "/v1/kvs": /; \/v1\/openapi.json/,
  }))
    assert.match(unknownPath(path).message, advice);
});
