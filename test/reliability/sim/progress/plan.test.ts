import assert from "node:assert/strict";
import { test } from "node:test";
import { drawProgressPlan } from "./plan.ts";

test("a fault that begins lasts four seconds before the run ends", () => {
  for (let seed = 1; seed <= 1000; seed++) {
    const { faults, ms } = drawProgressPlan(seed);
    const brief = faults.filter(({ kind, at }) => kind !== "move" && at <= ms && ms - at < 4000);
    assert.deepEqual(brief, [], `seed ${seed}`);
  }
});
