import assert from "node:assert/strict";
import { test } from "node:test";
import { revisionAbove, revisionByClock } from "./new-revision.ts";

test("a revision is a whole number at least a billion higher, whatever the clock says", () => {
  assert.deepEqual(
    [-5000, 0, 1.001].map((ageMs) => revisionAbove(7, ageMs)),
    [1_000_000_007, 1_000_000_007, 1_000_000_407],
  );
});

test("a later restore of a state begins higher, also where the clock is years behind", () => {
  for (const year of [1971, 2025, 2027, 2099]) {
    const state = { revision: 7, timeMs: Date.UTC(year, 0) };
    const after = (ms: number): number => revisionByClock(state, state.timeMs + ms);
    assert.equal(after(2000) - after(1000), 200_000, `${year}`);
  }
});
