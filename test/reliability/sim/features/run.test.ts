import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../cluster/run.ts";
import { drawDamagePlan } from "../damage/plan.ts";
import { withFeatures } from "./plan.ts";

const faults = [{ kind: "earlierDisk", who: "leader", at: 4000, ms: 500 }] as const;
const plan = { ...drawDamagePlan(2, 5000, ["earlierDisk"]), clients: 1, watchers: 1, faults };

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const { violations, trace } = await run(
  withFeatures(plan, ["schemas", "fullShare", "autoCompaction"]),
);

test("a schema, a full share, automatic compaction and an earlier disk all act in one run", () => {
  assert.deepEqual(violations, []);
  const effects = [
    "policy short, schema",
    "share of memory exceeded",
    "completed auto periodic compaction",
    "gets an earlier disk",
  ];
  const missing = effects.filter((effect) => !trace.some((line) => line.includes(effect)));
  assert.deepEqual(missing, []);
});
