import assert from "node:assert/strict";
import { test } from "node:test";
import { newLease } from "./lease.ts";
import { spread } from "./spread.ts";

/** Takes and returns how many leases expire at each time. */
function spreadCounts(counts: Readonly<Record<number, number>>): Record<number, number> {
  const leases = Object.entries(counts).flatMap(([ms, length]) =>
    Array.from({ length }, () => ({ ...newLease(1n, 1, 0), expiresAt: Number(ms) })),
  );
  spread(leases);
  const after: Record<number, number> = {};
  for (const { expiresAt } of leases) after[expiresAt] = (after[expiresAt] ?? 0) + 1;
  return after;
}

test("up to 10,000 leases keep their expiries", () => {
  assert.deepEqual(spreadCounts({ 0: 10_000 }), { 0: 10_000 });
});

test("of more leases, those beyond 7,500 within a second expire a second later", () => {
  assert.deepEqual(spreadCounts({ 0: 7500, 1000: 2501 }), { 0: 7500, 2000: 2501 });
  assert.deepEqual(spreadCounts({ 0: 3000, 1001: 7500, 2001: 1 }), {
    0: 3000,
    1001: 7500,
    3001: 1,
  });
});
