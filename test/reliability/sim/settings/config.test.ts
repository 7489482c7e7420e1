import assert from "node:assert/strict";
import { test } from "node:test";
import { PLAN_MS } from "../cluster/plan.ts";
import { usualDrawerOf } from "../cluster/seeds.ts";
import { withFeatures } from "../features/plan.ts";
import { configOf } from "./config.ts";

test("a member may record a snapshot at each entry, or keep no entries for one, but not both", () => {
  const drawn = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const plan = withFeatures(usualDrawerOf(seed)(seed, PLAN_MS / 2), ["mixedFlags"]);
    const { memoryScale, heldEntriesBytesMax } = configOf(plan, "m1");
    drawn.add(`${memoryScale} ${heldEntriesBytesMax}`);
  }
  assert.deepEqual(drawn, new Set(["1 Infinity", "1 16384", `${1 / 2048} Infinity`]));
});
