import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { GATES } from "../../../../src/server/config/features.ts";
import { PLAN_MS } from "../cluster/plan.ts";
import { usualDrawerOf } from "../cluster/seeds.ts";
import { drawFeatures, SAMPLE_SEEDS, withFeatures } from "../features/plan.ts";
import { configOf } from "./config.ts";
import { UNDRAWN } from "./undrawn.ts";

/** The options of each founder in a seed's run. */
function optionsOf(seed: number): Record<string, unknown>[] {
  const plan = withFeatures(usualDrawerOf(seed)(seed, PLAN_MS / 2), drawFeatures(seed));
  return Array.from({ length: plan.machines }, (_, i) => {
    const config = configOf(plan, `m${i + 1}`);
    const gates = [...config.featureGates].filter(([name]) => name in GATES);
    return { ...config, ...Object.fromEntries(gates) };
  });
}

test("each option of a member varies within CI's seeds, or else is listed with a reason", () => {
  const members = Array.from({ length: SAMPLE_SEEDS }, (_, i) => optionsOf(i + 1)).flat();
  const constant = Object.entries(members[0]!)
    .filter(([name, value]) => members.every((other) => isDeepStrictEqual(other[name], value)))
    .map(([name]) => name);
  assert.deepEqual(constant.toSorted(), Object.values(UNDRAWN).flat().toSorted());
});
