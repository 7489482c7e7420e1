import assert from "node:assert/strict";
import { test } from "node:test";
import type { Fault } from "../cluster/plan.ts";
import { type Outcome, run } from "../cluster/run.ts";
import { drawDamagePlan } from "./plan.ts";

const plan = drawDamagePlan(2, 3000, ["flippedBit"]);
const hits: readonly Fault[] = Array.from({ length: 20 }, (_, i) => {
  return { kind: "flippedBit", who: 0, at: 2000 + 20 * i, ms: 200 };
});

function withFaults(...more: Fault[]): Promise<Outcome> {
  const settings = { ...plan.settings, verifyIntervalMs: 200 };
  return run({ ...plan, faults: [...hits, ...more], settings });
}

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const { trace } = await withFaults();
const reportedAt = Number.parseFloat(trace.find((line) => line.includes("m1 is damaged"))!);
const stopped = await withFaults({ kind: "stop", who: 0, at: reportedAt - 1, ms: 100 });
const crash = { kind: "crashAt", who: 0, of: "damaged", at: 1900, ms: 100 } as const;
const killed = await withFaults({ ...crash, isKill: true });

test("a member that is stopped while it records its damage finishes the record", () => {
  assert.deepEqual(stopped.violations, []);
  const first = stopped.trace.find((line) => /m1 (is damaged|ends)/.test(line));
  assert.match(first!, /is damaged, in its database/);
});

test("a member that is killed while it records its damage stays damaged", () => {
  assert.deepEqual(killed.violations, []);
  assert.ok(killed.trace.some((line) => /m1 is damaged.*its record is unreadable/.test(line)));
});
