import assert from "node:assert/strict";
import { test } from "node:test";
import { ageText } from "./age.ts";

test("an age is no more exact than its bounds", () => {
  const age = (minAgeMs: number, maxAgeMs: number): string =>
    ageText(5, [{ lastRevision: 5, minAgeMs, maxAgeMs }]);
  assert.equal(age(200_000, 200_100), "3m20s old");
  assert.equal(age(7_100_000, 7_300_000), "about 2h old");
  assert.equal(age(5000, 60_000), "5s to 1m old");
  assert.equal(age(90_061_000, 0), "older than 1d1h");
  assert.equal(ageText(5, []), "age unknown");
});
