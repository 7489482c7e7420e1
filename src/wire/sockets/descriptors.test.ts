import assert from "node:assert/strict";
import { test } from "node:test";
import { DescriptorBudget, type ConnectionKind } from "./descriptors.ts";

const KINDS: readonly ConnectionKind[] = ["clients", "pages", "peers", "forwards"];

/** Returns how many connections were accepted. */
function leak(budget: DescriptorBudget, kind: ConnectionKind, each = 1): number {
  let count = 0;
  while (budget.take(kind, each)) count++;
  return count;
}

test("a leak of any kind leaves descriptors for the other kinds and for the process", () => {
  for (const limit of [151, 400, 1024]) {
    for (const first of KINDS) {
      const budget = new DescriptorBudget(() => limit);
      const counts = [...new Set([first, ...KINDS])].map((kind) => leak(budget, kind));
      assert.ok(counts[0]! > limit - 150, "etcd accepts more");
      assert.ok(Math.min(...counts) >= 4);
      assert.ok(limit - counts.reduce((a, b) => a + b) > Math.min(75, limit / 4));
    }
  }
});

test("closed connections and a raised limit make room", () => {
  let limit = 400;
  const budget = new DescriptorBudget(() => limit);
  assert.equal(leak(budget, "clients", 2), 129);
  budget.give("clients", 2);
  limit += 10;
  assert.equal(leak(budget, "clients", 2), 6);
});
