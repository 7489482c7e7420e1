import assert from "node:assert/strict";
import { test } from "node:test";
import { Health } from "./health.ts";

/** The log of m1 is slow from 10 s to 20 s, and the lead moves at the given time. */
function withMoveAt(at: number): Health {
  const health = new Health();
  const slow = { kind: "slowLog", who: 0, callMs: 2500, at: 10_000, ms: 10_000 } as const;
  const move = { kind: "move", who: "leader", at, ms: 0 } as const;
  health.add({ fault: slow, machine: "m1", from: 10_000, until: 20_000 });
  health.add({ fault: move, machine: "m2", from: at, until: at });
  return health;
}

test("a slow log may delay its own member's calls once the leader has changed", () => {
  const health = withMoveAt(12_000);
  assert.ok(health.isHealthy("m1", 11_000, 11_900));
  assert.ok(!health.isHealthy("m1", 11_900, 18_000));
  assert.ok(health.isHealthy("m3", 11_900, 18_000));
});

test("a change of the leader before or after a slow log excuses no delay", () => {
  assert.ok(withMoveAt(9000).isHealthy("m1", 11_000, 18_000));
  assert.ok(withMoveAt(21_000).isHealthy("m1", 18_000, 22_000));
});
