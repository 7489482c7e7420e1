import assert from "node:assert/strict";
import { test } from "node:test";
import { drawProgressPlan } from "./plan.ts";

test("no fault begins in the last four seconds of a run", () => {
  for (let seed = 990_000; seed < 991_000; seed++) {
    const { faults, ms } = drawProgressPlan(seed, 20_000);
    const brief = faults.filter(({ kind, at }) => kind !== "move" && at <= ms && ms - at < 4000);
    assert.deepEqual(brief, [], `seed ${seed}`);
  }
});
