import assert from "node:assert/strict";
import { test } from "node:test";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { Health, type HealthCheck, type HealthState } from "./health.ts";

test("a check whose runs never agree fails with the cause of its last failed run", async (t) => {
  useVirtualTime(t);
  const flapping: HealthCheck = {
    withinMs: 5000,
    run: async (_signal, _onVerdict, onFailedRun) =>
      onFailedRun({ summary: "status 503", details: "status 503: busy" }),
  };
  const state = await new Promise<HealthState>((resolve) => new Health(flapping, resolve).start());
  assert.deepEqual(state, {
    kind: "failed",
    summary: "healthy: has not passed within 5s: status 503",
    details: "healthy: has not passed within 5s: status 503: busy",
  });
});
