import assert from "node:assert/strict";
import { test } from "node:test";
import { StoredReason } from "./reason.ts";

/** The seconds at which the stored reason changes, for a check that runs once a second. */
function writes(seconds: number, reasonAt: (second: number) => string): number[] {
  let stored = reasonAt(0);
  const reason = new StoredReason(stored, 0);
  const found: number[] = [];
  for (let second = 1; second <= seconds; second++) {
    const next = reason.update(reasonAt(second), second * 1000);
    if (next !== stored) found.push(second);
    stored = next;
  }
  return found;
}

test("a new cause is stored at its second run", () => {
  for (const [before, after] of [
    ["connection refused", "GET /: status 404"],
    ["GET /: status 404", "GET /: status 503"],
    ["exit status 1", "exit status 2"],
    ['{"db":"down","at":TIME}', '{"db":"slow","at":TIME}'],
  ] as const) {
    const reasonAt = (second: number) =>
      (second < 10 ? before : after).replace("TIME", `${second}`);
    assert.deepEqual(writes(50, reasonAt), [11], after);
  }
});

test("numbers, times, ids and alternating causes are stored ever more rarely", () => {
  for (const reasonAt of [
    (second: number) => `exit status 1: ${second % 2 ? `${second}ms` : `1.${second}s`} behind`,
    (second: number) => `${new Date(second * 1000).toISOString()} no database`,
    (second: number) => `request 7f${second.toString(16)} has failed`,
    (second: number) => `${second % 2 ? "refused" : "timed out"} at ${second}`,
  ]) {
    assert.deepEqual(writes(11_000, reasonAt), [60, 180, 420, 900, 1860, 3780, 7380, 10_980]);
  }
});

test("a number that changes after a quiet time is stored at once", () => {
  assert.deepEqual(
    writes(200, (second) => (second < 100 ? "error: 404" : "error: 503")),
    [100],
  );
});

test("causes that keep changing are stored at most every five seconds", () => {
  assert.deepEqual(
    writes(20, (second) => (second % 4 < 2 ? "refused" : "timed out")),
    [7, 13, 19],
  );
});
