import assert from "node:assert/strict";
import { test } from "node:test";
import { ttlSecondsOf } from "./ttl.ts";

test("a TTL is a whole number above 0 with one unit, and nothing else is guessed", () => {
  assert.deepEqual(
    ["90", " 90 s", "15m", "2h", "7d"].map(ttlSecondsOf),
    [90, 90, 900, 7200, 604_800],
  );
  for (const text of ["", "0", "-1", "1.5h", "1e3", "500ms", "1M", "1h30m", "soon"]) {
    assert.equal(ttlSecondsOf(text), undefined, text);
  }
});
