import assert from "node:assert/strict";
import { test } from "node:test";
import { consulAdvice } from "./consul-flags.ts";

test("Consul's flags for the agent lead to quord's server", () => {
  for (const line of ["agent -dev", "agent --dev", "agent -log-json -bootstrap-expect=3"])
    assert.ok(consulAdvice(line.split(" "))?.includes("$ quord dev"), line);
  for (const line of ["agent --config dev", "agent --device", "grpc-proxy --data-dir=a"])
    assert.equal(consulAdvice(line.split(" ")), undefined, line);
});
