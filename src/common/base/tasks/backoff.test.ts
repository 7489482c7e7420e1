import assert from "node:assert/strict";
import { test } from "node:test";
import { backoffMs } from "./backoff.ts";

test("a pause doubles up to its limit, and stays there", () => {
  const pauses = [0, 1, 2, 3, 5000].map((n) => backoffMs({ firstMs: 100, maxMs: 500 }, n));
  assert.deepEqual(pauses, [100, 200, 400, 500, 500]);
});
