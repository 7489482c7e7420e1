import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerCounter, PeerHistogram } from "./metrics.ts";

test("of over 1,000 peers, a counter keeps the latest and a histogram the first", () => {
  const [counter, histogram] = [new PeerCounter(), new PeerHistogram([1])];
  for (let id = 10n; id <= 1010n; id++) {
    for (const value of [1, 2]) {
      counter.add(id, value);
      histogram.observe(id, value);
    }
  }
  const [counts, sums] = [[...counter], [...histogram].map(([name, { sum }]) => [name, sum])];
  assert.deepEqual([counts.length, counts[0]], [1000, ["b", 3]]);
  assert.deepEqual([sums.length, sums[0]], [1000, ["a", 3]]);
});
