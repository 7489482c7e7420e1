import assert from "node:assert/strict";
import { test } from "node:test";
import { type Outcome, run } from "../cluster/run.ts";
import { type DamageKind, drawDamagePlan } from "./plan.ts";

// For more seeds: npm run suite -- sim --damage

/** Repeats the damage over many commits, because it may hit a page that is never read again. */
function under(...kinds: DamageKind[]): Promise<Outcome> {
  const faults = Array.from({ length: 40 }, (_, i) => ({
    kind: kinds[i % kinds.length]!,
    who: "leader" as const,
    at: 2000 + 60 * i,
    ms: 200,
  }));
  const plan = drawDamagePlan(2, 5000, kinds);
  // So small a file stays in the cache, and commits soon replace all its pages.
  return run({ ...plan, faults, settings: { ...plan.settings, verifyIntervalMs: 200 } });
}

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const outcomes = {
  "flipped bits and zeroed blocks": await under("flippedBit", "zeroedBlock"),
  "lost and misdirected writes": await under("lostWrite", "misdirectedWrite"),
  "an altered value": await under("alteredValue"),
  "a stray role": await under("strayRole"),
};

for (const [what, { violations, trace }] of Object.entries(outcomes)) {
  test(`a leader with ${what} gives no wrong answer, and is replaced`, () => {
    assert.deepEqual(violations, []);
    assert.ok(trace.some((line) => line.includes("op has replaced")));
  });
}
